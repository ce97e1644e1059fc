import JSONDocument
import KubernetesClient
import KubernetesCore

/// The Lease of a built-in component, as drills read and move it.
package enum LeaderLease: String, CaseIterable, Sendable {
  case controllers = "kube-controller-manager"
  case scheduler = "kube-scheduler"

  private static let namespace: String = "kube-system"

  /// Returns the Lease, or nil if it is absent or has no holder.
  package func read(_ client: HTTPSClient) async throws -> LeaseRecord? {
    do {
      let lease = try await client.get(.leases, namespace: Self.namespace, name: rawValue)
      let record = LeaseRecord(lease: lease)
      return record.holder.isEmpty ? nil : record
    } catch let status as APIStatus where status.code == 404 {
      return nil
    }
  }

  /// Names a server as the holder, which fences the current one, and waits until it has acquired.
  ///
  /// - Returns: Whether the server holds the Lease. It does not if the current holder is not fenced
  ///   or if the server is not on standby; the Lease then expires as usual.
  package func move(toServer id: Int, _ client: HTTPSClient, withinSeconds seconds: Double = 10)
    async throws -> Bool
  {
    let identity = "server-\(id)"
    guard let old = try await read(client) else { return false }
    if old.holder == identity { return true }
    guard old.isFenced else { return false }
    let patch: JSONValue = [
      ["op": "test", "path": "/spec/acquireTime", "value": .string(old.acquireTime)],
      ["op": "replace", "path": "/spec/holderIdentity", "value": .string(identity)],
      ["op": "replace", "path": "/spec/leaseTransitions", "value": .int(old.transitions &+ 1)],
    ]
    do {
      _ = try await client.patch(
        .leases, namespace: Self.namespace, name: rawValue, patch: patch, type: .json,
        subresource: nil)
    } catch let status as APIStatus where status.code == 422 {
      // The Lease changed hands since it was read.
      return false
    }
    let deadline = ContinuousClock.now + .seconds(seconds)
    while ContinuousClock.now < deadline {
      if let new = try await read(client), new.acquireTime != old.acquireTime {
        return new.holder == identity
      }
      try await Task.sleep(for: .milliseconds(10))
    }
    return false
  }
}
