import Keyspace

/// A store that holds one revision forever. It rejects commits, and its watches stay silent.
public final class FrozenStore: EventStore {
  private struct SilentWatch: WatchHandle {
    func cancel() {}
  }

  static let empty: FrozenStore = FrozenStore(entries: [], revision: 0)

  private let snapshot: KeyspaceSnapshot

  public init(entries: [Entry], revision: Revision) {
    snapshot = KeyspaceState(restoring: entries, revision: revision, requests: []).snapshot
  }

  public var oldestWatchRevision: Revision { snapshot.revision }

  public func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    throw .invalid("the store is read-only")
  }

  public func current() -> any KeyspaceReader { snapshot }

  public func barrier() async throws(StoreError) -> Revision { snapshot.revision }

  public func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
    try requireOwn(revision)
    return snapshot
  }

  public func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
    -> any WatchHandle
  {
    try requireOwn(revision)
    return SilentWatch()
  }

  private func requireOwn(_ revision: Revision) throws(StoreError) {
    if revision < snapshot.revision { throw .compacted(oldest: snapshot.revision) }
    if revision > snapshot.revision { throw .future(current: snapshot.revision) }
  }
}
