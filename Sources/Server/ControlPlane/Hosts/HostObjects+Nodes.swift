import ClusterConfiguration
import HostEnrollment
import JSONDocument
import KubernetesClient
import KubernetesCore

extension HostObjects {
  static let controlPlaneLabel: String = "node-role.kubernetes.io/control-plane"

  func node(name: String) async throws -> JSONValue? {
    guard HostConfiguration.isValidName(name) else { return nil }
    return try await get(.nodes, name, in: nil)
  }

  func nodes() async throws -> [CoreV1.Node] {
    try await client.list(.nodes, namespace: nil, options: ListOptions()).items.map {
      CoreV1.Node($0)
    }
  }

  func lease(node: String) async throws -> JSONValue? {
    try await get(.leases, node, in: "kube-node-lease")
  }

  func deleteNode(name: String) async throws { try await delete(.nodes, name, in: nil) }

  /// Gives a server's Node the role label, which NodeRestriction denies to its kubelet. Does
  /// nothing if the Node is not registered or has the label with any value.
  func labelControlPlane(node name: String) async throws {
    guard let node = try await node(name: name), node.meta.label(Self.controlPlaneLabel) == nil
    else { return }
    var patch: JSONValue = [:]
    patch.set("true", at: "metadata", "labels", Self.controlPlaneLabel)
    _ = try await client.patch(
      .nodes, namespace: nil, name: name, patch: patch, type: .merge, subresource: nil)
  }

  /// Removes a host's addresses from the other Nodes that report them, because peers send nothing
  /// to an address of two Nodes. The host's record keeps those Nodes from reporting them again.
  func release(addressesOf host: HostConfiguration, from nodes: [CoreV1.Node]) async throws {
    let own = host.addresses.cluster.compactMap { IPAddress($0) }.filter { !$0.isLoopback }
    for node in nodes where node.metadata.name != host.name {
      let released = node.removingAddresses { $0.map(own.contains) ?? false }
      guard released != node else { continue }
      try await updateStatus(of: released)
    }
  }

  /// Sets the condition of a host's service on a Node that is not Ready, whose kubelet may not be
  /// running to do so. A running kubelet replaces or removes it.
  func reportService(failure: String, node name: String) async throws {
    guard var node = try await node(name: name).map({ CoreV1.Node($0) }), !node.isReady else {
      return
    }
    var condition = CoreV1.NodeCondition()
    (condition.type, condition.status) = ("HostServiceUnavailable", "True")
    (condition.reason, condition.message) = ("HostServiceFailed", String(failure.prefix(1_000)))
    let conditions = Array(node.status.conditions)
    let earlier = conditions.first { $0.type == condition.type }
    let renewal = Timestamp.now.adding(seconds: [CoreV1.NodeCondition].renewalSeconds)
    let lasts = conditions.withLiveReporter(at: renewal).contains { $0.type == condition.type }
    guard earlier?.message != condition.message || !lasts else { return }
    condition.lastHeartbeatTime = .now
    condition.lastTransitionTime = earlier?.lastTransitionTime ?? .now
    let others = conditions.filter { $0.type != condition.type }
    node.json.set(.array((others + [condition]).map(\.json)), at: "status", "conditions")
    try await updateStatus(of: node)
  }

  /// A status update of a Node also writes its annotations.
  private func updateStatus(of node: CoreV1.Node) async throws {
    _ = try await client.update(
      .nodes, namespace: nil, name: node.metadata.name, object: node.json, subresource: "status")
  }
}
