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
  private var isOutdated: Bool = false

  package init(of state: PastState, scope: String?, in source: any LogSource) async throws {
    coverage = state.coverage
    namespaces = Set(state.entries.compactMap { Subject($0.key)?.namespace } + [scope ?? ""])
    hidesSecrets = (!state.redactedNamespaces.isEmpty, state.unreadableSecrets > 0)
    recorded = try await source.recording?.cluster(at: state.revision)
    if recorded == nil { (permissions, definitions) = try await visibility(in: source) }
  }

  /// Returns what a state holds after a write.
  package mutating func value(of event: LoggedEvent) -> [UInt8]? {
    if event.unreadableReason != nil, !hidesSecrets.objects { isOutdated = true }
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

  package func isUnchanged(at revision: Revision, in source: any LogSource, checksPermissions: Bool)
    async throws -> Bool
  {
    guard !isOutdated else { return false }
    if let present = try await source.recording?.cluster(at: revision) {
      return present == recorded
    }
    guard checksPermissions else { return true }
    return try await visibility(in: source) == (permissions, definitions)
  }

  /// A caller who may not list CRDs sees no write to them either.
  private func visibility(in source: any LogSource) async throws -> (Coverage?, [String]) {
    var present = try await source.coverage(at: .max)
    guard !present.unreadable.isEmpty else { return (present, []) }
    try await source.refine(&present, in: namespaces, at: .max)
    return (present, try await source.allDefinitions().filter(\.existed).map(\.object.meta.name))
  }
}
