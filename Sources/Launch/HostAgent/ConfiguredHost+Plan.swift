import ClusterConfiguration
import ContainerRuntime
import KubernetesCore
import NodeSettings
import Supervision

extension ConfiguredHost {
  func specWithoutNode() throws -> HostSpec {
    HostSpec(
      executable: Supervisor.ownExecutable(),
      server: try host.serverID.map { try configuration.serverSpec(id: $0, home: home) })
  }

  /// Returns nil if the host runs no node.
  ///
  /// - Throws: If a kubelet setting in the host file or its KubeletConfiguration is invalid.
  func nodePlan() throws -> NodePlan? {
    guard host.runsNode else { return nil }
    let mismatch = host.familyError(in: configuration.podRanges.families)
    guard let addresses = host.ipAddresses, mismatch == nil else {
      throw OperationError(mismatch ?? "\(host.addressList) is not a list of IP addresses")
    }
    let credentials = NodeCredentials(host: host, home: home)
    var plan = NodePlan(
      runtime: try host.runtime(in: home), addresses: addresses, cluster: configuration.cluster,
      hosts: addresses.map(\.description) + configuration.servers.map(\.apiAddress.host),
      kubeconfig: credentials.kubeconfig, serving: credentials.serving,
      authority: home.authorityFile)
    plan.configureRegistries(home: home)
    plan.kubelet.port = host.ports.kubelet
    plan.kubelet.hostHealthFile = home.hostHealthFile
    plan.kubelet.defaults.kubeReserved = try ResourceReservation.standard(
      isServer: host.serverID != nil)
    plan.kubelet.overrides.kubeReserved = try host.kubeReserved.map { try .init(parsing: $0) }
    plan.kubelet.overrides.systemReserved = try host.systemReserved.map { try .init(parsing: $0) }
    plan.kubelet.overrides.evictionThresholds = try host.evictionHard.map { try .init(parsing: $0) }
    try plan.configure(
      file: host.kubeletConfig, labels: host.nodeLabels ?? [:], taints: host.nodeTaints ?? [])
    return plan
  }
}
