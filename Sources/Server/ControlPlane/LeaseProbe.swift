import JSONDocument
import KubernetesClient
import KubernetesCore

/// The write with which a standby compares its speed with that of a slow holder.
///
/// It goes to a Lease of its own, so it takes the path of a renewal and conflicts with none.
struct LeaseProbe: Sendable {
  let client: InProcessClient
  let lease: String
  let identity: String

  func write() async throws {
    let name = "\(lease)-probe-\(identity)"
    let probe: JSONValue = [
      "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": ["name": .string(name)],
      "spec": ["holderIdentity": .string(identity), "renewTime": .string(WallClock.now.microTime)],
    ]
    _ = try await client.apply(
      .leases, namespace: "kube-system", name: name, configuration: probe, manager: lease)
  }
}
