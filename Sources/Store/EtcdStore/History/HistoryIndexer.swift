import Keyspace

/// Builds a server's `HistoryIndex` with the first history query, and extends it with later ones.
public actor HistoryIndexer {
  /// Time for which a query waits for the index. The work continues afterwards.
  private static let timeout: Duration = .seconds(25)

  private let store: EtcdStore
  private var index: HistoryIndex?
  private var isUpdating: Bool = false
  private var failure: (any Error)?

  public init(store: EtcdStore) { self.store = store }

  /// Brings the index up to the latest commit.
  ///
  /// - Returns: The revisions whose states are readable.
  public func update() async throws -> ClosedRange<Revision> {
    let oldest = try await store.history.oldestRevision()
    let newest = try await store.barrier()
    let deadline = ContinuousClock.now + Self.timeout
    var hasStarted = false
    while index.map({ $0.lastRevision < newest }) ?? true {
      if !isUpdating {
        if hasStarted, let failure { throw failure }
        (isUpdating, hasStarted) = (true, true)
        Task { await extend(to: newest) }
      }
      guard ContinuousClock.now < deadline else {
        throw StoreError.unavailable(
          "this server has indexed etcd's history up to revision \(index?.lastRevision ?? 0) of "
            + "\(newest); try again")
      }
      try await Task.sleep(for: .milliseconds(5))
    }
    index?.compact(to: min(oldest, newest))
    let first = max(oldest, store.hub.oldestAllowed, index?.firstRevision ?? 0)
    return min(first, newest)...newest
  }

  /// Evaluates a query. Call `update` first.
  public func read<Value: Sendable>(_ query: @Sendable (HistoryIndex) -> Value) -> Value {
    query(index ?? HistoryIndex(state: [], at: 0))
  }

  /// Returns the revision whose state existed at `time`; `nil` if the history begins later.
  ///
  /// - Parameter revisions: The result of `update`.
  public func revision(atMilliseconds time: UInt64, in revisions: ClosedRange<Revision>)
    async throws -> Revision?
  {
    let history = store.history
    let first = max(revisions.lowerBound, history.knownOldestRevision)
    // Other programs' compaction can pass the latest commit, whose state then stays readable.
    let start = try await history.commit(notAfter: first)?.transaction.timeMilliseconds
    return index?.revision(
      atMilliseconds: time, in: min(first, revisions.upperBound)...revisions.upperBound,
      start: start)
  }

  private func extend(to newest: Revision) async {
    defer { isUpdating = false }
    failure = nil
    let history = store.history
    var needsState = index == nil
    while true {
      do {
        if needsState {
          let oldest = try await history.oldestRevision()
          let state = try await history.entries(prefix: Key(""), at: oldest, keysOnly: true)
          index = HistoryIndex(state: state, at: oldest)
          needsState = false
        }
        guard let start = index?.lastRevision, start < newest else { return }
        let commits = try await history.commits(after: start, through: newest)
        index?.add(commits, through: commits.last?.revision ?? newest)
      } catch StoreError.compacted {
        needsState = true
      } catch {
        failure = StoreError(etcd: error)
        return
      }
    }
  }
}
