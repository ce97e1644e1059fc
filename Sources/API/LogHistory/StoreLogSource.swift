import Keyspace

/// A `LogSource` that queries a `HistoryStore` in this process.
public struct StoreLogSource: LogSource {
  private static let followInterval: Duration = .milliseconds(100)

  public var restrictedNamespace: String? { nil }

  private let store: any HistoryStore
  private let access: any HistoryAccess
  private let limits: HistoryQueries.Limits

  public init(
    store: any HistoryStore, access: any HistoryAccess,
    limits: HistoryQueries.Limits = HistoryQueries.Limits()
  ) {
    self.store = store
    self.access = access
    self.limits = limits
  }

  private func queries() async throws -> HistoryQueries {
    HistoryQueries(session: try await store.openHistory(), access: access, limits: limits)
  }

  public func moment(_ position: LogPosition) async throws -> LogMoment {
    try await queries().moment(position)
  }

  public func changes(_ query: ChangeQuery) async throws -> ChangePage {
    try await queries().changes(query)
  }

  public func changes(at revision: Revision) async throws -> [Change] {
    try await queries().changes(at: revision)
  }

  public func lastChange(of key: Key, notAfter revision: Revision) async throws -> Change? {
    try await queries().lastChange(of: key, notAfter: revision)
  }

  public func objects(_ query: ObjectQuery) async throws -> ObjectPage {
    try await queries().objects(query)
  }

  public func causes(of revision: Revision, key: Key?) async throws -> CausalTrace {
    try await queries().causes(of: revision, key: key)
  }

  public func effects(of revision: Revision) async throws -> CausalTrace {
    try await queries().effects(of: revision)
  }

  public func counts(_ query: ChangeQuery, bucketMilliseconds: UInt64) async throws -> ChangeCounts
  {
    try await queries().counts(query, bucketMilliseconds: bucketMilliseconds)
  }

  public func definitions(at revision: Revision, after name: String?) async throws -> DefinitionPage
  {
    try await queries().definitions(at: revision, after: name)
  }

  /// Polls, because a reader in another process is not notified of commits.
  public func follow(
    _ filter: LogFilter, after revision: Revision, receive: ([Change]) async throws -> Void
  ) async throws {
    var position = revision
    while true {
      try await Task.sleep(for: Self.followInterval)
      try await (store as? any RefreshableHistoryStore)?.refresh()
      let covered = try await forEachPage(ChangeQuery(filter, after: position)) { changes in
        if !changes.isEmpty { try await receive(changes) }
        return true
      }
      position = max(position, covered)
    }
  }
}

/// A store whose sessions show the history as of its last `refresh`, such as a data directory.
public protocol RefreshableHistoryStore: HistoryStore {
  func refresh() async throws
}
