import ClusterConfiguration
import ContainerRuntime
import Kubelet
import KubernetesCore
import Supervision

extension ConfiguredHost {
  /// Returns the plan of the host without its node.
  func serverPlan(executable: String) -> HostPlan {
    HostPlan(
      executable: executable,
      server: host.serverID.map { HostPlan.Server(id: $0, configurationFile: home.hostFile) })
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
      runtime: try host.runtime(in: home), addresses: addresses,
      cluster: configuration, kubeconfig: credentials.kubeconfig,
      serving: (credentials.serving.certificate, credentials.serving.key),
      authority: home.authorityFile)
    let reserved = host.serverID == nil ? "cpu=100m,memory=256Mi" : "cpu=250m,memory=768Mi"
    plan.kubelet.port = host.ports.kubelet
    plan.kubelet.kubeReserved = try ResourceReservation(parsing: reserved)
    try plan.configure(
      file: host.kubeletConfig, labels: host.nodeLabels ?? [:], taints: host.nodeTaints ?? [])
    if let reserved = host.kubeReserved {
      plan.kubelet.kubeReserved = try ResourceReservation(parsing: reserved)
    }
    if let reserved = host.systemReserved {
      plan.kubelet.systemReserved = try ResourceReservation(parsing: reserved)
    }
    if let thresholds = host.evictionHard {
      plan.kubelet.evictionThresholds = try EvictionThresholds(parsing: thresholds)
    }
    return plan
  }
}
