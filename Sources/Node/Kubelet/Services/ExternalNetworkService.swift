import ContainerRuntime
import JSONDocument
import KubernetesCore
import Logging

/// The kubelet's part in a pod network that a CNI plugin of the user's provides.
struct ExternalNetworkService: NodeService {
  var runtime: any RuntimeService
  var knownNode: @Sendable () -> JSONValue?
  var logger: Logger

  /// Reports the node's pod ranges to the runtime whenever they change.
  func run() async {
    var reported: [String] = []
    repeat {
      let ranges = knownNode().map { CoreV1.Node($0).spec.podCIDRs } ?? []
      guard !ranges.isEmpty, ranges != reported else { continue }
      do {
        try await runtime.updatePodRanges(ranges)
        reported = ranges
      } catch {
        guard !Task.isCancelled else { return }
        logger.warning("cannot report the pod range to the container runtime: \(error)")
        try? await Task.sleep(for: .seconds(10))
      }
    } while await Tick.next(.seconds(1))
  }

  /// Holds back pods that need the plugin until it is installed.
  func prepareSandbox(of pod: CoreV1.Pod) async throws {
    guard !pod.usesHostNetwork, let failure = try await runtime.readiness() else { return }
    throw PodError("NetworkNotReady", "network is not ready: \(failure)")
  }
}
