import Keyspace

extension Replica {
  public func watch(
    prefix: Key, after revision: Revision, sink: any WatchSink
  ) throws(StoreError) -> any WatchHandle {
    // The client may have seen writes that a recovery lost.
    if let recovery, revision < recovery.firstRevision {
      throw .compacted(oldest: oldestWatchRevision)
    }
    return try hub.watch(
      prefix: prefix, after: revision, oldest: projector.meta.compactedRevision, sink: sink)
  }

  public var oldestWatchRevision: Revision {
    max(
      hub.oldestAllowed, min(hub.oldestWindowRevision, projector.meta.compactedRevision),
      recovery?.firstRevision ?? 0)
  }

  private var recovery: RecoveryRecord? {
    RecoveryRecord(reading: hub.current, clusterID: configuration.clusterID)
  }

  /// As it was at `revision`. What was the present a short while ago comes from memory; what is
  /// older is read from disk whenever the reader is used, so that should not be on an event loop.
  public func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
    if let recovery, recovery.skips(revision) { throw .compacted(oldest: recovery.firstRevision) }
    switch hub.recent(revision) {
    case .found(let snapshot): return snapshot
    case .future(let current): throw .future(current: current)
    case .forgotten(let oldest): throw .compacted(oldest: oldest)
    case .older: break
    }
    let reader = try await history.reader(seeing: revision)
    do { return try reader.snapshot(at: revision) } catch { throw StoreError(error) }
  }

  /// Reads events and states of the past, up to what this replica has applied. Its calls block on
  /// the disk.
  public func historyReader() async throws(StoreError) -> HistoryReader {
    try await history.reader(seeing: hub.current.revision)
  }
}
