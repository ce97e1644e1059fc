import CSQLite

/// Space in the database for what is still in its write-ahead log.
///
/// A commit writes the log only, and the database's file grows when the log is worked into it. Were the
/// disk full by then, the log could neither be worked in nor given up, and what it takes would be lost for
/// as long as the disk stays full.
extension SQLiteConnection {
  /// With more than this free nothing is taken ahead: what has its space but no content yet costs the file
  /// system a tenth more.
  private static let ampleBytes: UInt64 = 4 << 30

  /// To be called within a transaction, at its end.
  func takeSpace() throws(ProjectionError) {
    // Where it is not known, the writes to come tell.
    guard let free = DataDirectory.space(at: path)?.free else { return }
    guard setGrowth(isAhead: free < Self.ampleBytes), takesSpaceAhead else { return }
    let pages = try integer("PRAGMA page_count") ?? 0
    let pageBytes = try integer("PRAGMA page_size") ?? 0
    var bytes = pages * pageBytes
    let code = sqlite3_file_control(handle, "main", SQLITE_FCNTL_SIZE_HINT, &bytes)
    // SQLite does not say why it fails. Whatever else it is, the writes to come tell.
    if code != SQLITE_OK, let free = DataDirectory.space(at: path)?.free, free < 2 * growthBytes {
      throw .noSpace("\(free) bytes are free, but \(path) must grow to \(bytes)")
    }
  }

  /// False where SQLite does not do it.
  private func setGrowth(isAhead: Bool) -> Bool {
    guard isAhead != takesSpaceAhead else { return true }
    var step = isAhead ? Int32(clamping: growthBytes) : 0
    guard sqlite3_file_control(handle, "main", SQLITE_FCNTL_CHUNK_SIZE, &step) == SQLITE_OK else {
      return false
    }
    takesSpaceAhead = isAhead
    return true
  }
}
