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
    guard let addresses = host.addresses.clusterIPs, mismatch == nil else {
      throw OperationError(
        mismatch ?? "\(host.addresses.clusterList) is not a list of IP addresses")
    }
    let credentials = NodeCredentials(host: host, home: home)
    var plan = NodePlan(
      runtime: try host.runtime(in: home), addresses: addresses, cluster: configuration.cluster,
      hosts: addresses.map(\.description) + configuration.servers.map(\.apiAddress.host),
      kubeconfig: credentials.kubeconfig, serving: credentials.serving,
      authority: home.authorityFile)
    plan.configureRegistries(home: home)
    plan.kubelet.externalAddresses = host.addresses.external
    plan.kubelet.port = host.ports.kubelet
    plan.kubelet.serverPorts = host.serverID == nil ? nil : [host.ports.api, host.ports.peer]
    plan.kubelet.hostHealthFile = home.hostHealthFile
    plan.kubelet.defaults.kubeReserved = try ResourceReservation.standard(
      isServer: host.serverID != nil)
    plan.kubelet.overrides.kubeReserved = try host.node.kubeReserved.map { try .init(parsing: $0) }
    plan.kubelet.overrides.systemReserved = try host.node.systemReserved.map {
      try .init(parsing: $0)
    }
    plan.kubelet.overrides.evictionThresholds = try host.node.evictionHard.map {
      try .init(parsing: $0)
    }
    try plan.configure(
      file: host.node.kubeletConfig, labels: host.node.nodeLabels ?? [:],
      taints: host.node.nodeTaints ?? [])
    return plan
  }
}
