import JSONDocument
import KubernetesClient
import KubernetesCore

/// By the renewal of its Lease others hear that a node lives.
struct NodeLease: Sendable {
  /// It is renewed at a quarter of its duration; upstream's figures.
  static let durationSeconds: Int64 = 40
  static let renewSeconds: Int64 = 10
  static let namespace = "kube-node-lease"

  var nodeName: String
  var client: any KubernetesClient

  /// - Parameter nodeUID: of the Node that was just registered. Nil: that has not changed.
  func renew(nodeUID: String? = nil) async throws {
    let now = Timestamp.now
    do {
      _ = try await client.patch(
        .leases, namespace: Self.namespace, name: nodeName,
        patch: Self.patch(nodeName, nodeUID: nodeUID, now: now), type: .merge, subresource: nil)
    } catch let status as APIStatus where status.code == 404 {
      var uid = nodeUID
      if uid == nil {
        // Without a Node there is no lease: it has gone with it.
        uid = try await client.get(.nodes, namespace: nil, name: nodeName).meta.uid
      }
      var lease = Self.patch(nodeName, nodeUID: uid, now: now)
      lease["apiVersion"] = "coordination.k8s.io/v1"
      lease["kind"] = "Lease"
      lease.set(.string(nodeName), at: "metadata", "name")
      lease.set(.string(Self.namespace), at: "metadata", "namespace")
      _ = try await client.create(.leases, namespace: Self.namespace, object: lease)
    }
  }

  /// The Node owns its lease: who deletes one deletes both.
  static func patch(_ nodeName: String, nodeUID: String?, now: Timestamp) -> JSONValue {
    var patch: JSONValue = [
      "spec": [
        "holderIdentity": .string(nodeName), "leaseDurationSeconds": .int(durationSeconds),
        "renewTime": .string(now.rfc3339Micro()),
      ]
    ]
    if let nodeUID {
      let owner = OwnerReference(apiVersion: "v1", kind: "Node", name: nodeName, uid: nodeUID)
      patch["metadata"] = ["ownerReferences": [owner.json]]
    }
    return patch
  }
}
