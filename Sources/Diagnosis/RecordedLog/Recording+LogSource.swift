import Keyspace
import LogHistory

extension Recording: LogSource {
  public var restrictedNamespace: String? {
    cluster.namespaces.count == 1 ? cluster.namespaces.first : nil
  }

  /// Reports the resources that were not recorded at the revision, and hides their stale objects.
  public func objects(_ query: ObjectQuery) async throws -> ObjectPage {
    try requireRecorded(query.namespace)
    var page = try await queries.objects(query)
    let then = try await cluster(at: page.revision)
    guard !then.withheld.isEmpty else { return page }
    page.objects.removeAll { event in
      ObjectReference(key: event.key).flatMap { then.error(of: $0.resource, in: $0.namespace) }
        != nil
    }
    page.withheldResources = then.withheld.keys.filter {
      $0 == query.resource ?? $0 && then.error(of: $0, in: query.namespace) != nil
    }.sorted()
    return page
  }

  public func changes(_ query: ChangeQuery) async throws -> ChangePage {
    try requireRecorded(query.filter.namespace)
    return try await queries.changes(query)
  }

  public func moment(_ position: LogPosition) async throws -> LogMoment {
    try await queries.moment(position)
  }

  public func changes(at revision: Revision) async throws -> [Change] {
    try await queries.changes(at: revision)
  }

  public func lastChange(of key: Key, notAfter revision: Revision) async throws -> Change? {
    try await queries.lastChange(of: key, notAfter: atLeastFirstState(revision))
  }

  public func causes(of revision: Revision, key: Key?) async throws -> CausalTrace {
    try await queries.causes(of: revision, key: key)
  }

  public func effects(of revision: Revision) async throws -> CausalTrace {
    try await queries.effects(of: revision)
  }

  public func counts(_ query: ChangeQuery, bucketMilliseconds: UInt64) async throws -> ChangeCounts
  {
    try await queries.counts(query, bucketMilliseconds: bucketMilliseconds)
  }

  public func definitions(at revision: Revision, after name: String?) async throws -> DefinitionPage
  {
    try await queries.definitions(at: revision, after: name)
  }

  public func follow(
    _ filter: LogFilter, after revision: Revision, receive: ([Change]) async throws -> Void
  ) async throws {
    try await RecordingReader(files, showsSecrets: showsSecrets)
      .follow(
        filter, after: revision, notice: { _ in },
        receive: { changes, _ in try await receive(changes) })
  }

  /// The first list writes each object once, so its revisions stand for the state at its end.
  private func atLeastFirstState(_ revision: Revision) -> Revision { max(revision, session.start) }

  private func requireRecorded(_ namespace: String?) throws {
    guard let namespace, !cluster.includes(namespace: namespace), let scope = cluster.scope else {
      return
    }
    let flags = restrictedNamespace.map { "-n \($0)" } ?? "-n with one of them, or -A"
    throw LogToolError(
      TerminalText.escaped("this recording has only \(scope); pass \(flags)"),
      kind: .forbidden)
  }
}
