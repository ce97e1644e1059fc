import HostEnrollment

/// Decides from a worker's heartbeats whether it can skip a sync. Pure.
struct SyncSchedule: Sendable {
  /// The time of one sync's start, and the changes that it covers.
  struct Attempt: Sendable {
    fileprivate let changes: Int
    fileprivate let time: Duration
  }

  /// The mark for the next sync.
  var mark: StoreMark?
  /// From the last sync; nil if its server has no watches.
  private var viewVersion: String?
  /// A sync after this time repeats the writes that a server may have failed to make.
  private let resyncPeriod: Duration
  /// Counts the reasons to sync.
  private var changes: Int = 0
  /// Nil until the latest attempt has succeeded.
  private var completed: Attempt?
  private var watchedUntil: Duration = .zero

  init(resyncPeriod: Duration) { self.resyncPeriod = resyncPeriod }

  /// Whether the watch shows that a sync would change nothing.
  func isCurrent(at now: Duration) -> Bool {
    guard let completed else { return false }
    return completed.changes == changes && now < watchedUntil && now - completed.time < resyncPeriod
  }

  /// Returns nil if the sync can be skipped.
  ///
  /// - Parameter isForced: Whether the host has something to report or to request.
  mutating func begin(isForced: Bool, now: Duration) -> Attempt? {
    if !isForced, isCurrent(at: now) { return nil }
    completed = nil
    return Attempt(changes: changes, time: now)
  }

  mutating func complete(_ attempt: Attempt, viewVersion: String?) {
    (completed, self.viewVersion) = (attempt, viewVersion)
  }

  /// Records the start or the end of a watch, around which changes may have been missed.
  mutating func interrupt() { changes += 1 }

  mutating func receive(_ heartbeat: HostHeartbeat, validUntil: Duration) {
    if heartbeat.isSyncDue || heartbeat.viewVersion != viewVersion { changes += 1 }
    guard heartbeat.isReady else { return }
    // A host whose Node is missing syncs repeatedly, and so keeps its connection.
    watchedUntil = heartbeat.isSyncDue ? .zero : validUntil
    // The server of a new watch may be reverted, which only the earlier mark can show.
    if completed?.changes == changes { mark = heartbeat.mark ?? mark }
  }
}
