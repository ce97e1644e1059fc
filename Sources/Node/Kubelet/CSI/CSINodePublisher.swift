import JSONDocument
import KubernetesClient
import KubernetesCore

/// Writes drivers to the Node and the CSINode. Each write names the version that it was made from.
struct CSINodePublisher: Sendable {
  /// Attempts per object, for conflicts and for updates that take two steps.
  private static let attempts: Int = 8

  var nodeName: String
  var client: any KubernetesClient

  /// Adds a driver. The labels come first, because the provisioner looks up the CSINode's keys.
  func add(_ entry: CSINodeEntry) async throws {
    let node = try await editNode { try entry.patch(for: $0) }
    try await editDrivers(nodeUID: node.metadata.uid, entry.add(to:))
  }

  func removeDrivers(except kept: @Sendable (String) -> Bool) async throws {
    let node = try await editNode { CSINodeEntry.patch(for: $0, keeping: kept) }
    try await editDrivers(nodeUID: node.metadata.uid) { $0.filter { kept($0.name) } }
  }

  private func editNode(_ change: (CoreV1.Node) throws -> JSONValue?) async throws -> CoreV1.Node {
    for _ in 0..<Self.attempts {
      let node = CoreV1.Node(try await client.get(.nodes, namespace: nil, name: nodeName))
      guard var metadata = try change(node) else { return node }
      metadata["resourceVersion"] = .string(node.metadata.resourceVersion)
      do {
        return CoreV1.Node(
          try await client.patch(
            .nodes, namespace: nil, name: nodeName, patch: ["metadata": metadata], type: .merge,
            subresource: nil))
      } catch let status as APIStatus where status.code == 409 {}
    }
    throw APIStatus.conflict(.nodes, name: nodeName, "the object keeps changing")
  }

  private func editDrivers(
    nodeUID: String, _ change: ([StorageV1.CSINodeDriver]) -> [StorageV1.CSINodeDriver]
  ) async throws {
    let empty = NodeDrivers.object(nodeName, nodeUID: nodeUID)
    for _ in 0..<Self.attempts {
      do {
        let old = StorageV1.CSINode(try await client.get(.csiNodes, namespace: nil, name: nodeName))
        var new = old
        new.spec.drivers = change(old.spec.drivers)
        // The garbage collector would delete it after an earlier Node of this name.
        if !old.metadata.ownerReferences.contains(where: { $0.uid == nodeUID }) {
          new.metadata.ownerReferences = empty.meta.ownerReferences
        } else if new.spec.drivers == old.spec.drivers {
          return
        }
        _ = try await client.update(.csiNodes, namespace: nil, name: nodeName, object: new.json)
      } catch let status as APIStatus where status.code == 404 {
        try await NodeDrivers(nodeName: nodeName, client: client).register(nodeUID: nodeUID)
      } catch let status as APIStatus where status.code == 409 {}
    }
    throw APIStatus.conflict(.csiNodes, name: nodeName, "the object keeps changing")
  }
}
