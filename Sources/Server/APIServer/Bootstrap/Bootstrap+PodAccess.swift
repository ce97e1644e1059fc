import Keyspace
import KubernetesCore

extension Bootstrap {
  /// Revokes `LegacyPodAccess` for good once no node needs it.
  ///
  /// A cluster without nodes revokes it before it is ready, so its first node cannot claim to need it.
  func revokeLegacyPodAccess() async throws(APIStatus) {
    var isDue: Bool {
      let state = registry.store.current()
      return LegacyPodAccess.isUnused(in: state)
        || LegacyPodAccess.shouldRevoke(
          in: state, enforcesPolicies: configuration.nodesEnforceNetworkPolicies)
    }
    guard isDue else { return }
    // A lagging replica may not know of an older node.
    try await registry.barrier()
    guard isDue else { return }
    let key = LegacyPodAccess.revocationKey
    _ = try await registry.commit(
      registry.transaction(
        compares: [Compare(key: key, revision: 0)],
        mutations: [.put(key: key, value: Array("required".utf8), revisionOffset: nil)],
        context: Self.context, verb: "create"))
  }
}
