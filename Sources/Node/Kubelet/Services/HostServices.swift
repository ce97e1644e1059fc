import ClusterConfiguration
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PeerViews
import PodNetwork
import ServiceProxy

/// Publishes the host's ports for the `loadbalancer` controller, and withdraws the node from the
/// built-in pod network, while that is disabled.
struct HostAnnotationService: NodeService {
  var addresses: IPAddresses
  var report: HostPortReport
  var client: any KubernetesClient
  var knownNode: @Sendable () -> JSONValue?
  var logger: Logger

  func run() async {
    while knownNode() == nil, (try? await Task.sleep(for: .milliseconds(500))) != nil {}
    var report = report
    await logger.repeating("update the node's network annotations") {
      guard let json = knownNode() else { return }
      let (node, external) = (json.meta, LoadBalancerMember(CoreV1.Node(json)).externalAddresses)
      let ports = try await OverlayHost().listeningPorts(addresses: Array(addresses) + external)
      var wanted: [String: String?] = [
        NodeAnnotation.hostNetwork: nil, NodeAnnotation.secondaryHostNetwork: nil,
        NodeAnnotation.wireGuardKey: nil,
      ]
      for (key, value) in report.annotations(listening: ports, node: CoreV1.Node(json), now: .now) {
        wanted[key] = value
      }
      var changes: JSONValue = [:]
      for (key, value) in wanted where node.annotation(key) != value {
        changes[key] = value.map(JSONValue.string) ?? JSONValue.null
      }
      guard changes != [:] else { return }
      _ = try await client.patch(
        .nodes, namespace: nil, name: node.name, patch: ["metadata": ["annotations": changes]],
        type: .merge, subresource: nil)
    }
  }
}

extension KubeletConfiguration {
  /// The ports on which the kubelet listens, and that a load balancer can have nevertheless.
  var sharedPorts: Set<String> {
    servesDNS && !settings.network.disabled.contains(.serviceProxy) ? ["TCP/53", "UDP/53"] : []
  }
}

/// Keeps a `DNSGuard` in line with the Node objects.
struct DNSGuardService: NodeService {
  var settings: NodeNetworkSettings
  var client: any KubernetesClient
  var logger: Logger

  func run() async {
    let nodes = Informer(client: PeerViewClient(client), resource: PeerView.nodes.resource)
    let changed = Signal()
    nodes.addHandler { if $0.old?["status"] != $0.new?["status"] { changed.set() } }
    await withDiscardingTaskGroup { group in
      group.addTask { await nodes.run() }
      guard (try? await nodes.waitForSync()) != nil else { return }
      await logger.repeating("close the DNS server to other machines", after: changed) {
        let addresses = nodes.list().flatMap { CoreV1.Node($0).status.addresses }
        try await CommandRunner.check(
          DNSGuard(address: settings.addresses.primary).command(
            podRange: settings.clusterRanges.primary,
            nodes: addresses.compactMap { IPAddress($0.address) }))
      }
    }
  }
}

extension Logger {
  /// Runs `body` every ten seconds and after each signal until cancelled. Logs each new error.
  fileprivate func repeating(
    _ action: String, after signal: Signal = Signal(), _ body: () async throws -> Void
  ) async {
    var logged: String?
    while !Task.isCancelled {
      do {
        try await body()
        logged = nil
      } catch {
        if logged != "\(error)", !Task.isCancelled { warning("cannot \(action): \(error)") }
        logged = "\(error)"
      }
      await signal.wait(atMostMilliseconds: 10_000)
    }
  }
}
