import ClusterChecks
import Keyspace
import LogHistory
import RecordedLog

/// The part of a cluster that a source showed when a state was read. While that stays the same,
/// the source's changes keep the state up to date.
package struct SourceView: Sendable {
  private let coverage: Coverage
  private let namespaces: Set<String>
  private let hidesSecrets: (values: Bool, objects: Bool)
  private var permissions: Coverage?
  private var definitions: [String] = []
  private var recorded: RecordedCluster?
  private var builtIn: Set<String> = []
  /// The custom objects of a recording's state.
  private var customKeys: Set<Key> = []
  private var isOutdated: Bool = false

  package init(of state: PastState, scope: String?, in source: any LogSource) async throws {
    coverage = state.coverage
    namespaces = Set(state.entries.compactMap { Subject($0.key)?.namespace } + [scope ?? ""])
    hidesSecrets = (!state.redactedNamespaces.isEmpty, state.unreadableSecrets > 0)
    recorded = try await source.recording?.cluster(at: state.revision)
    if let recorded {
      builtIn = recorded.builtInResources
      customKeys = Set(state.entries.map(\.key).filter(isCustom))
    } else {
      (permissions, definitions) = try await visibility(in: source)
    }
  }

  /// Returns what a state holds after a write.
  package mutating func value(of event: LoggedEvent) -> [UInt8]? {
    if event.unreadableReason != nil, !hidesSecrets.objects { isOutdated = true }
    if recorded != nil, isCustom(event.key) {
      if event.kind == .put { customKeys.insert(event.key) } else { customKeys.remove(event.key) }
    }
    guard event.kind == .put, event.unreadableReason == nil else { return nil }
    if recorded == nil, !coverage.withheld.isEmpty, let name = Subject(event.key)?.namespace,
      !namespaces.contains(name), coverage.awaitsPermissions(in: name)
    {
      isOutdated = true
    }
    guard event.isRedacted else { return event.value }
    if !hidesSecrets.values { isOutdated = true }
    return event.object.map { SecretRedaction.emptied($0).serialized() }
  }

  /// - Parameter checksPermissions: Also notices changed permissions, and a custom resource without
  ///   objects that a recording has lost.
  package func isUnchanged(at revision: Revision, in source: any LogSource, checksPermissions: Bool)
    async throws -> Bool
  {
    guard !isOutdated else { return false }
    if var present = try await source.recording?.cluster(at: revision) {
      guard !checksPermissions, present != recorded else { return present == recorded }
      // Each CRD that comes or goes can fail one list, and a new state costs the whole cluster.
      let used = builtIn.union(customKeys.lazy.map(\.resourceName))
      for name in present.withheld.keys
      where !used.contains(name) && !coverage.withheld.contains(name) {
        present.setError(nil, of: name, in: nil)
      }
      return present == recorded
    }
    guard checksPermissions else { return true }
    return try await visibility(in: source) == (permissions, definitions)
  }

  private func isCustom(_ key: Key) -> Bool { !builtIn.contains(key.resourceName) }

  /// A caller who may not list CRDs sees no write to them either.
  private func visibility(in source: any LogSource) async throws -> (Coverage?, [String]) {
    var present = try await source.coverage(at: .max)
    guard !present.unreadable.isEmpty else { return (present, []) }
    try await source.refine(&present, in: namespaces, at: .max)
    return (present, try await source.allDefinitions().filter(\.existed).map(\.object.meta.name))
  }
}

extension RecordedCluster {
  /// The storage names of `served`.
  fileprivate var builtInResources: Set<String> {
    Set(
      served.map { path -> String in
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        return [parts[parts.count - 1], parts[0]].filter { !$0.isEmpty }.joined(separator: ".")
      })
  }
}
