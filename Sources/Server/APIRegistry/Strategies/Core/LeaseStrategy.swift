import JSONDocument
import Keyspace
import KubernetesCore

/// Advances the `LeaderFence` of a built-in component's Lease whenever a term begins or ends.
final class LeaseStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.createsOnUpdate, .requiresResourceVersion]
  // KEP-4355, coordinated leader election.
  let disabledFields: [[String]] = [["spec", "strategy"], ["spec", "preferredHolder"]]

  func extend(_ plan: inout WritePlan, _ write: WriteRequest) throws(APIStatus) {
    guard let fence = Self.fenceKey(of: plan.object) else { return }
    if let old = write.old, Self.term(of: old) == Self.term(of: plan.object) { return }
    plan.mutations.append(.put(key: fence, value: Array("{}".utf8), revisionOffset: nil))
  }

  func keysRemoved(with lease: JSONValue, in registry: Registry) -> [Key] {
    Self.fenceKey(of: lease).map { [$0] } ?? []
  }

  private static func fenceKey(of lease: JSONValue) -> Key? {
    let meta = lease.meta
    guard meta.namespace == LeaderFence.namespace, LeaderFence.leases.contains(meta.name) else {
      return nil
    }
    return LeaderFence.key(lease: meta.name)
  }

  private static func term(of lease: JSONValue) -> [JSONValue?] {
    [lease.at("spec", "holderIdentity"), lease.at("spec", "acquireTime")]
  }
}
