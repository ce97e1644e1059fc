import Keyspace
import Synchronization

extension EtcdStore {
  typealias ReplayQueue = AsyncStream<WatchHub.Replay>.Continuation

  /// Watches that may wait for their history at once.
  static let maximumReplays: Int = 1 << 16
  /// Each such read holds a whole state in memory.
  private static let maximumHistoricalReads: Int = 2

  /// A recent state comes from memory. An older one is read from etcd in full.
  public func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
    switch hub.recent(revision) {
    case .found(let snapshot): return snapshot
    case .future(let current): throw .future(current: current)
    case .forgotten(let oldest): throw .compacted(oldest: oldest)
    case .older: break
    }
    if let (state, events) = hub.changes(after: revision) {
      return state.undoing(events, to: revision)
    }
    defer { historicalReads.subtract(1, ordering: .relaxed) }
    guard historicalReads.add(1, ordering: .relaxed).newValue <= Self.maximumHistoricalReads else {
      throw .unavailable("\(Self.maximumHistoricalReads) historical reads are in flight; try again")
    }
    // Not on the caller's executor, which may be an event loop.
    let reading = Task {
      let entries = try await history.entries(prefix: Key(""), at: revision)
      return KeyspaceState(restoring: entries, revision: revision, requests: []).snapshot
    }
    do { return try await reading.value } catch { throw StoreError(etcd: error) }
  }

  /// Serves the watches that begin before the event window, a batch of each in turn.
  func serve(_ replays: AsyncStream<WatchHub.Replay>, queue: ReplayQueue) async {
    for await var replay in replays where hub.isReplaying(replay.watch) {
      do {
        let end = hub.publishedRevision
        let commits = try await history.commits(after: replay.after, through: end)
        let events = try await history.events(of: commits) { $0.hasPrefix(replay.watch.prefix) }
        replay.after = commits.last?.revision ?? end
        delivery.withLock { _ in
          if hub.isReplaying(replay.watch) { replay.watch.sink.receive(events, upTo: replay.after) }
        }
        if !hub.finishReplay(replay.watch, after: replay.after) {
          replay.watch.sink.whenReady { [replay] in Self.enqueue(replay, in: queue) }
        }
      } catch {
        hub.failReplay(replay.watch, StoreError(etcd: error))
      }
    }
  }

  static func enqueue(_ replay: WatchHub.Replay, in queue: ReplayQueue) {
    guard case .dropped = queue.yield(replay) else { return }
    replay.watch.cancel()
    replay.watch.sink.end(.unavailable("too many watches are reading history; try again"))
  }
}
