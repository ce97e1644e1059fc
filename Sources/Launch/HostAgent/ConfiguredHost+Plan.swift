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
  /// - Throws: If a kubelet setting in the host file is invalid.
  func nodePlan() throws -> NodePlan? {
    guard host.runsNode else { return nil }
    guard let address = IPAddress(ipv4: host.address) else {
      throw OperationError("a node needs an IPv4 address, not '\(host.address)'")
    }
    let credentials = NodeCredentials(host: host, home: home)
    var plan = NodePlan(
      runtime: .host(node: host.name, home: home.path), address: address, cluster: configuration,
      kubeconfig: credentials.kubeconfig,
      serving: (credentials.serving.certificate, credentials.serving.key),
      authority: home.authorityFile)
    let reserved = host.serverID == nil ? "cpu=100m,memory=256Mi" : "cpu=250m,memory=768Mi"
    plan.kubelet.port = host.ports.kubelet
    plan.kubelet.kubeReserved = try ResourceReservation(parsing: host.kubeReserved ?? reserved)
    plan.kubelet.systemReserved = try ResourceReservation(parsing: host.systemReserved ?? "")
    if let thresholds = host.evictionHard {
      plan.kubelet.evictionThresholds = try EvictionThresholds(parsing: thresholds)
    }
    return plan
  }
}
