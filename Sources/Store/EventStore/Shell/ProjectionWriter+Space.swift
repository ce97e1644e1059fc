/// What to do about a disk that is full, or fails.
extension ProjectionWriter {
  /// Has the log, and SQLite's, give up what they can.
  func makeRoom() {
    guard !monitor.withLock({ failed }), let projection else { return }
    do {
      if projection.unsyncedEntries > 0 { try projection.sync() }
      didWrite(projection)
      try projection.emptyWriteAheadLog()
    } catch {
      fail("the projection cannot be synced: \(error)")
    }
  }

  /// Nothing is written any more, and the replica stops.
  func fail(_ reason: String) {
    monitor.withLock { failed = true }
    report(.failed(reason))
  }
}
