import JSONDocument
import KubernetesClient
import KubernetesCore

/// Creates the node's CSINode. `CSINodePublisher` adds the drivers.
struct NodeDrivers: Sendable {
  static let resource = GroupVersionResource(group: "storage.k8s.io", resource: "csinodes")

  var nodeName: String
  var client: any KubernetesClient

  /// - Parameter nodeUID: of the Node that was just registered.
  func register(nodeUID: String) async throws {
    let object = Self.object(nodeName, nodeUID: nodeUID)
    do {
      _ = try await client.create(Self.resource, namespace: nil, object: object)
    } catch let status as APIStatus where status.code == 409 {
      // One that belongs to a Node of this name that is gone would go after it.
      _ = try await client.patch(
        Self.resource, namespace: nil, name: nodeName,
        patch: ["metadata": ["ownerReferences": object.at("metadata", "ownerReferences") ?? []]],
        type: .merge, subresource: nil)
    }
  }

  static func object(_ nodeName: String, nodeUID: String) -> JSONValue {
    let owner = OwnerReference(apiVersion: "v1", kind: "Node", name: nodeName, uid: nodeUID)
    return [
      "apiVersion": "storage.k8s.io/v1", "kind": "CSINode",
      "metadata": ["name": .string(nodeName), "ownerReferences": [owner.json]],
      "spec": ["drivers": .null],
    ]
  }
}
