import EventLog
import Foundation
import Glibc
import Keyspace

extension Projection {
  /// Makes what was written survive a loss of power.
  ///
  /// SQLite in WAL mode with `synchronous = NORMAL` syncs around checkpoints only. Syncing its
  /// write-ahead log between them makes the transactions in it durable.
  ///
  /// - Throws: after which the database is not to be used any more, as a failed sync is never
  ///   retried.
  public func sync() throws(ProjectionError) {
    do throws(ProjectionError) {
      try connection.synchronizeFiles()
      try Self.synchronize((path as NSString).deletingLastPathComponent)
    } catch {
      connection.keepWriteAheadLog()
      throw error
    }
    durableIndex = meta.appliedIndex
    unsyncedEntries = 0
    syncedBytes = writtenBytes
  }

  /// Works SQLite's write-ahead log into the database and gives its space back, as far as nobody
  /// reads what only it has, and there is space to do so.
  ///
  /// - Throws: as `sync`.
  func emptyWriteAheadLog() throws(ProjectionError) { try connection.emptyWriteAheadLog() }

  /// Copies the database as it is now into a new file at `path`, e.g. to send it to a peer.
  public func snapshot(to path: String) throws(ProjectionError) {
    try connection.backUp(to: path)
  }

  /// As `snapshot(to:)`, from any thread, while another writes.
  ///
  /// - Parameter maximumBytes: what the copy may take.
  public static func snapshot(
    of path: String, to target: String, maximumBytes: Int = .max
  ) throws(ProjectionError) {
    let connection = try SQLiteConnection(path: path, mode: .readOnly)
    let pages = try connection.integer("PRAGMA page_count") ?? 0
    let free = try connection.integer("PRAGMA freelist_count") ?? 0
    let pageBytes = try connection.integer("PRAGMA page_size") ?? 0
    // Where little is left of a large database, or it would not fit, its free pages are left out, which
    // takes longer.
    let isSparse = free > pages / 2 || Int(pages * pageBytes) > maximumBytes
    let byteCount = Int((isSparse ? pages - free : pages) * pageBytes)
    guard byteCount <= maximumBytes else {
      throw .noSpace("a snapshot needs \(byteCount) bytes, but only \(maximumBytes) are available")
    }
    if isSparse { return try connection.copyContent(to: target) }
    try connection.execute("BEGIN")
    // The read begins with the first query, and holds its state until the copy is done.
    _ = try ProjectionMeta.read(connection)
    try connection.backUp(to: target)
  }

  /// Puts the database that a peer sent, as the file `received`, in place of the one at `path`,
  /// which must not be open. Durable when it returns; a crash leaves the old or the new one.
  ///
  /// - Throws: `damaged`, `otherCluster`: then `path` is untouched.
  public static func install(
    received: String, at path: String, clusterID: UInt64, replicaID: UInt64
  ) throws(ProjectionError) -> ProjectionMeta {
    let meta = try prepare(received: received, clusterID: clusterID, replicaID: replicaID)
    try replace(path, by: received)
    return meta
  }

  /// Checks a database that a peer sent, state and all, makes it this replica's, and durable.
  @discardableResult
  static func prepare(
    received: String, clusterID: UInt64, replicaID: UInt64
  ) throws(ProjectionError) -> ProjectionMeta {
    try check(received)
    let meta = try adopt(received, clusterID: clusterID, replicaID: replicaID)
    try synchronize(received)
    return meta
  }

  /// Puts a prepared database in place of the one at `path`, which must not be open.
  static func replace(_ path: String, by received: String) throws(ProjectionError) {
    // The old file's write-ahead log must never be taken for the new one's. Without it the old
    // file may be damaged; then it is made again from a peer, as now.
    let folder = (path as NSString).deletingLastPathComponent
    removeCompanions(of: path)
    try synchronize(folder)
    guard rename(received, path) == 0 else {
      throw .failed("rename \(received): \(String(cString: strerror(errno)))")
    }
    try synchronize(folder)
  }

  private static func adopt(
    _ received: String, clusterID: UInt64, replicaID: UInt64
  ) throws(ProjectionError) -> ProjectionMeta {
    let connection = try SQLiteConnection(path: received, mode: .readWrite)
    // The state's hash covers what SQLite's own structure does not.
    _ = try loadCurrent(connection).restored()
    var meta = try ProjectionMeta.read(connection)
    try meta.check(clusterID: clusterID, replicaID: meta.replicaID)
    try connection.execute(
      """
      PRAGMA journal_mode = DELETE;
      UPDATE meta SET replica = \(Int64(bitPattern: replicaID));
      """)
    meta.replicaID = replicaID
    return meta
  }

  static func create(
    _ path: String, clusterID: UInt64, replicaID: UInt64
  ) throws(ProjectionError) {
    // Made beside, so that a crash never leaves one without its tables.
    let making = path + ".making"
    removeCompanions(of: making)
    try? FileManager.default.removeItem(atPath: making)
    do {
      let connection = try SQLiteConnection(path: making, mode: .readWrite)
      let hash = Int64(bitPattern: KeyspaceState().stateHash)
      try connection.execute(
        """
        PRAGMA page_size = \(pageBytes);
        BEGIN;
        \(ProjectionSchema.create)
        INSERT INTO meta VALUES(1, \(Int64(bitPattern: clusterID)),
          \(Int64(bitPattern: replicaID)), 0, 0, 0, \(hash), 0);
        COMMIT;
        """)
    }
    guard rename(making, path) == 0 else {
      throw .failed("rename \(making): \(String(cString: strerror(errno)))")
    }
    try synchronize((path as NSString).deletingLastPathComponent)
  }

  /// Checks what can be checked without knowing the log: that the file is a whole and sound
  /// database, of a version that is known. One of the first version becomes one of this version.
  static func check(_ path: String) throws(ProjectionError) {
    let connection = try SQLiteConnection(path: path, mode: .readWrite)
    _ = try ProjectionSchema.version(of: connection)
    try quickCheck(connection)
    do { _ = try ProjectionMeta.read(connection) } catch .failed(let reason) {
      throw .damaged(reason)
    } catch { throw error }
    try EarlierProjection.upgrade(connection)
    // Closing does the same, but keeps a failed sync to itself.
    try connection.emptyWriteAheadLog()
  }

  private static func quickCheck(_ connection: SQLiteConnection) throws(ProjectionError) {
    let statement = try connection.prepare("PRAGMA quick_check(1)")
    guard try statement.step() else { throw .damaged("the integrity check returned no result") }
    let found = statement.text(0)
    if found != "ok" { throw .damaged(found) }
  }

  /// Moves a damaged database away and returns where it is now.
  static func moveAside(_ path: String) throws(ProjectionError) -> String {
    var number = 1
    while FileManager.default.fileExists(atPath: "\(path).damaged-\(number)") { number += 1 }
    let aside = "\(path).damaged-\(number)"
    guard rename(path, aside) == 0 else {
      throw .failed("rename \(path): \(String(cString: strerror(errno)))")
    }
    for companion in ["-wal", "-shm"] { rename(path + companion, aside + companion) }
    return aside
  }

  /// Removes a database's write-ahead log and shared memory.
  static func removeCompanions(of path: String) {
    for companion in ["-wal", "-shm", "-journal"] { unlink(path + companion) }
  }

  private static func synchronize(_ path: String) throws(ProjectionError) {
    let descriptor = Glibc.open(path.isEmpty ? "." : path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else {
      throw .failed("open \(path): \(String(cString: strerror(errno)))")
    }
    defer { close(descriptor) }
    if fsync(descriptor) != 0 {
      throw .syncFailed("sync \(path): \(String(cString: strerror(errno)))")
    }
  }
}
