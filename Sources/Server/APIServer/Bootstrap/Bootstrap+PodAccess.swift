import Keyspace
import KubernetesCore

extension Bootstrap {
  /// Revokes `LegacyPodAccess` for good once no node needs it.
  func revokeLegacyPodAccess() async throws(APIStatus) {
    var isDue: Bool {
      LegacyPodAccess.shouldRevoke(
        in: registry.store.current(), enforcesPolicies: configuration.nodesEnforceNetworkPolicies)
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
