import ClusterConfiguration
import ContainerRuntime
import Foundation
import PodNetwork
import Supervision

/// The container runtime and the kubelet of a host.
struct HostNode: Sendable {
  private static let retrySeconds: Int = 5

  let host: HostConfiguration
  let home: TaffrailHome

  private var runtime: NodeRuntime { NodeRuntime.host(node: host.name, home: home.path) }

  /// Starts containerd and the kubelet, and imports the images. Retries until cancelled.
  ///
  /// A host without a node starts nothing: its server reaches pods through their kubelets.
  func start(configuration: ClusterConfiguration, executable: String, supervisor: Supervisor) async
  {
    guard host.runsNode else { return }
    let runtime = runtime
    await retrying("node directory setup", supervisor) {
      DiskReserve(kubeletDirectory: runtime.kubeletDirectory).releaseStep()
      if let message = try await runtime.repairState() { supervisor.log(message) }
      try runtime.prepare()
    }
    guard !Task.isCancelled else { return }
    supervisor.add(
      ProcessSpecification(
        name: "containerd-\(host.name)", stage: .containerRuntime,
        command: runtime.containerdCommand))
    let images = ImageImport(
      runtime: runtime, directory: home.imagesFolder, includesBuiltIn: true,
      log: { supervisor.log($0) })
    await images.run {
      supervisor.add(
        ProcessSpecification(
          name: "kubelet-\(host.name)", stage: .nodeAgent,
          command: [executable, "kubelet"] + kubeletArguments(configuration)))
    }
  }

  /// Ends the node's containers and removes its mounts, cgroups and network configuration.
  ///
  /// - Returns: One message for each part that could not be removed.
  func tearDown() async -> [String] {
    var failures: [String] = []
    do { try await runtime.destroy(removingState: true) } catch { failures.append("\(error)") }
    if host.runsNode { failures += await OverlayHost().remove() }
    return failures
  }

  private func kubeletArguments(_ configuration: ClusterConfiguration) -> [String] {
    let credentials = NodeCredentials(host: host, home: home)
    let reserved = host.serverID == nil ? "cpu=100m,memory=256Mi" : "cpu=250m,memory=768Mi"
    let flags: [(name: String, value: String?)] = [
      ("--name", host.name),
      ("--address", host.address),
      ("--port", String(host.ports.kubelet)),
      ("--kubeconfig", credentials.kubeconfig),
      ("--serving-cert", credentials.serving.certificate),
      ("--serving-key", credentials.serving.key),
      ("--client-ca", home.authorityFile),
      ("--cluster-cidr", "\(configuration.podRange)"),
      ("--service-cidr", "\(configuration.serviceRange)"),
      ("--cni-dir", runtime.cniDirectory),
      ("--cni-network", runtime.networkName),
      ("--cni-ipam-dir", runtime.ipamDirectory),
      ("--cluster-dns", "\(configuration.dnsServiceAddress)"),
      ("--kube-reserved", host.kubeReserved ?? reserved),
      ("--system-reserved", host.systemReserved),
      ("--eviction-hard", host.evictionHard),
    ]
    return runtime.kubeletArguments + ["--serve-dns"]
      + flags.flatMap { flag in flag.value.map { [flag.name, $0] } ?? [] }
  }

  private func retrying(_ step: String, _ supervisor: Supervisor, _ body: () async throws -> Void)
    async
  {
    while !Task.isCancelled {
      do {
        return try await body()
      } catch {
        guard !Task.isCancelled else { return }
        supervisor.log("\(step) failed: \(error); retrying in \(Self.retrySeconds) s")
        try? await Task.sleep(for: .seconds(Self.retrySeconds))
      }
    }
  }
}
