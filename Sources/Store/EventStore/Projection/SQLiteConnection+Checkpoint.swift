import CSQLite
import Glibc

/// Works SQLite's write-ahead log into the database. What SQLite does by itself after a commit keeps its
/// failures to itself, also that of a sync, after which nothing in the file is certain any more.
extension SQLiteConnection {
  /// The longest wait for readers. A new read waits five seconds for the writer.
  private static let readerWait: Duration = .seconds(2)

  /// From now on `checkpointIfDue` does it, whenever the log has so many pages.
  ///
  /// - Parameter first: from how many on it is done for the first time.
  func checkpoint(afterPages pages: Int, first: Int? = nil) {
    checkpoints = CheckpointSchedule(limit: pages, first: first ?? pages)
    sqlite3_wal_hook(
      handle,
      { connection, _, _, pages in
        // SQLite calls it within a commit, which this object has asked for.
        let connection = connection.map {
          Unmanaged<SQLiteConnection>.fromOpaque($0).takeUnretainedValue()
        }
        connection?.checkpoints?.loggedPages = Int(pages)
        return SQLITE_OK
      }, Unmanaged.passUnretained(self).toOpaque())
  }

  /// To be called after each transaction, once all that is kept in memory says what it committed: a
  /// failure here takes nothing of it back.
  func checkpointIfDue() throws(ProjectionError) {
    switch checkpoints?.next() {
    case nil: break
    case .passive: try checkpoint(SQLITE_CHECKPOINT_PASSIVE)
    case .awaitReaders:
      // SQLite's busy handler waits for one read lock, which the next reader may take over at once.
      let deadline = ContinuousClock.now + Self.readerWait
      while try checkpoint(SQLITE_CHECKPOINT_RESTART), .now < deadline { usleep(10_000) }
    }
  }

  /// The same at once; the log's space is given back.
  func emptyWriteAheadLog() throws(ProjectionError) {
    try checkpoint(SQLITE_CHECKPOINT_TRUNCATE)
  }

  /// Leaves for later what somebody reads, and what there is no space for.
  ///
  /// - Returns: Whether a lock was in the way.
  @discardableResult
  private func checkpoint(_ mode: Int32) throws(ProjectionError) -> Bool {
    // Whoever reads is not waited for.
    sqlite3_busy_timeout(handle, 0)
    defer { sqlite3_busy_timeout(handle, Self.patienceMilliseconds) }
    let code = sqlite3_wal_checkpoint_v2(handle, nil, mode, nil, nil)
    // SQLITE_IOERR_TRUNCATE: it stays as long as it is, which does no harm.
    if code == SQLITE_OK || code == SQLITE_IOERR | (6 << 8) { return false }
    if [SQLITE_BUSY, SQLITE_LOCKED].contains(code & 0xFF) { return true }
    let failure = error(code, "checkpoint the write-ahead log")
    if case .noSpace = failure { return false }
    throw failure
  }

  /// Makes all that was committed survive a loss of power.
  ///
  /// Through SQLite's own files: to open the database once more and to close that would end the locks
  /// that this process has on it (fcntl(2)), and then any program that looks into the database and goes
  /// would take it for unused, and remove the write-ahead log from under this connection.
  func synchronizeFiles() throws(ProjectionError) {
    for which in [SQLITE_FCNTL_JOURNAL_POINTER, SQLITE_FCNTL_FILE_POINTER] {
      var file: UnsafeMutablePointer<sqlite3_file>?
      sqlite3_file_control(handle, "main", which, &file)
      // One that is not open has no methods.
      guard let file, let methods = file.pointee.pMethods else { continue }
      let code = methods.pointee.xSync(file, SQLITE_SYNC_NORMAL)
      guard code == SQLITE_OK else { throw error(code, "sync \(path)") }
    }
  }

  /// After a failed sync the log is all that may still be right: closing must not remove it.
  func keepWriteAheadLog() { _ = taffrail_sqlite_keep_log(handle) }
}
