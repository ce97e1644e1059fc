import JSONDocument
import KubernetesClient
import KubernetesCore

/// What nodes leave behind.
extension GarbageCollector {
  /// Nodes may have gone while no collector ran.
  func findLostNodes() async {
    guard let nodes = informers.first(where: { $0.resource == .nodes }),
      (try? await nodes.waitForSync()) != nil
    else { return }
    do {
      let leases = try await context.client.list(
        .leases, namespace: Self.leaseNamespace, options: ListOptions())
      for name in leases.items.map(\.meta.name) where nodes.get(name: name) == nil {
        lostNodes.add(name, cause: 0)
      }
    } catch {
      context.logger.warning("cannot list node leases: \(error)")
    }
  }

  private static let leaseNamespace = "kube-node-lease"

  /// A node's lease goes with it, unless a node of the same name has taken it over.
  @Sendable func collectLease(_ name: String) async throws -> Requeue? {
    let found = try await ignoringNotFound {
      try await context.client.get(.leases, namespace: Self.leaseNamespace, name: name)
    }
    guard let meta = found?.meta, let owner = meta.ownerReferences.first, owner.kind == "Node",
      try await state(of: owner, namespace: meta.namespace) == .absent
    else { return nil }
    var cause = await WriteContext.resolve()
    if cause.revision == 0 { cause.reason = "node \(name) no longer exists" }
    _ = try await ignoringNotFound {
      try await WriteContext.with(cause) {
        try await context.client.delete(
          .leases, namespace: Self.leaseNamespace, name: name,
          // Whoever renews it meanwhile may be such a node: then it is looked at again.
          options: DeleteOptions(
            preconditionUID: meta.uid, preconditionResourceVersion: meta.resourceVersion))
      }
    }
    return nil
  }
}
