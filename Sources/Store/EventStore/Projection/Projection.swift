import Foundation
import Keyspace

/// What opening a projection found.
public enum ProjectionOpen: Sendable, Hashable {
  case ready
  /// It was not there, or damaged and moved aside; a new, empty one is to be filled from the log
  /// or a peer.
  case rebuilt(reason: String)
}

/// One replica's SQLite database: history, present and applied index, written behind the log.
///
/// Used from one thread. What is written last may be lost when the power is (the log has it), but
/// it is lost as a whole, never in part.
public final class Projection {
  public static let fileName = "projection.sqlite"

  public let path: String
  let connection: SQLiteConnection
  /// What the last write left.
  public internal(set) var meta: ProjectionMeta
  /// What is written up to here survives a loss of power; the log must keep what comes after.
  public internal(set) var durableIndex: UInt64 = 0
  /// After how many entries the database is synced. Rarely, as the log is synced for each write
  /// and the two share a disk.
  var syncEntries = 16_000
  /// Entries since then.
  var unsyncedEntries = 0
  /// Of the payloads of entries that were written since the database was opened, and up to the last
  /// sync.
  var writtenBytes = 0
  var syncedBytes = 0
  var unsyncedBytes: Int { writtenBytes - syncedBytes }
  /// The number of the next request; they are numbered from 1 on.
  var nextRequest: Int64
  let statements: Statements
  let tables: HistoryTables

  /// Bytes of SQLite's write-ahead log after which it is worked into the database.
  public static let writeAheadLogBytes = 64 << 20
  /// Of databases that are made anew; larger ones than SQLite's own (4 KiB) take half the system
  /// calls to write.
  static let pageBytes = 8_192

  struct Statements {
    let addRequests: SQLiteStatement
    let forgetRequests: SQLiteStatement
    let setMeta: SQLiteStatement
    let setMembership: SQLiteStatement
  }

  /// Opens or makes the database at `path`.
  ///
  /// A damaged file is moved aside, as `path.damaged-N`, and a new one made; but only after a second
  /// look: a disk that could not be read once is no reason to part with the state. Another cluster's
  /// or replica's file, and one of a newer version, is an error, and stays as it is.
  ///
  /// - Parameter writeAheadLogBytes: of SQLite's write-ahead log, after which it is worked into the
  ///   database.
  public static func open(
    path: String, clusterID: UInt64, replicaID: UInt64,
    writeAheadLogBytes: Int = writeAheadLogBytes
  ) throws(ProjectionError) -> (projection: Projection, found: ProjectionOpen) {
    var reason = "\(path) was missing"
    if FileManager.default.fileExists(atPath: path) {
      func openWhole() throws(ProjectionError) -> Projection {
        try check(path)
        let projection = try Projection(
          path: path, writeAheadLogBytes: writeAheadLogBytes, replicaID: replicaID)
        try projection.meta.check(clusterID: clusterID, replicaID: replicaID)
        return projection
      }
      do throws(ProjectionError) {
        do throws(ProjectionError) { return (try openWhole(), .ready) } catch {
          guard case .damaged = error else { throw error }
        }
        return (try openWhole(), .ready)
      } catch .damaged(let found) {
        let aside = try moveAside(path)
        reason = "\(path) is corrupt (\(found)) and was quarantined as \(aside)"
      } catch {
        throw error
      }
    } else {
      removeCompanions(of: path)
    }
    try create(path, clusterID: clusterID, replicaID: replicaID)
    let projection = try Projection(
      path: path, writeAheadLogBytes: writeAheadLogBytes, replicaID: replicaID)
    return (projection, .rebuilt(reason: reason))
  }

  init(
    path: String, writeAheadLogBytes: Int = Projection.writeAheadLogBytes, replicaID: UInt64 = 0
  ) throws(ProjectionError) {
    self.path = path
    connection = try SQLiteConnection(path: path, mode: .readWrite, isShared: false)
    // Debian's SQLite overwrites what is deleted, which takes space in its write-ahead log; `FAST`: only
    // where that is written anyway.
    try connection.execute(
      """
      PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY;
      PRAGMA journal_size_limit = \(CheckpointSchedule.tolerated(writeAheadLogBytes));
      PRAGMA cache_size = -4096; PRAGMA secure_delete = FAST;
      """)
    connection.growthBytes = max(64 << 10, writeAheadLogBytes / 64)
    let pages = max(1, writeAheadLogBytes / Self.pageBytes)
    // Replicas write the same at the same time. If two of three worked their logs in at once, a write would
    // wait for a disk that is busy with that; so they begin a third of the way apart.
    connection.checkpoint(afterPages: pages, first: max(1, pages * (1 + Int(replicaID % 3)) / 3))
    try connection.execute(ProjectionSchema.createMembership)
    meta = try ProjectionMeta.read(connection)
    nextRequest = try RequestBlock.next(in: connection)
    tables = HistoryTables(connection)
    statements = Statements(
      addRequests: try connection.prepare(
        "INSERT INTO requests(first, count, bytes) VALUES(?, ?, ?)"),
      forgetRequests: try connection.prepare(
        "DELETE FROM requests WHERE first < ?1 AND first + count <= ?1"),
      setMeta: try connection.prepare(
        "UPDATE meta SET applied_index = ?, applied_term = ?, revision = ?, state_hash = ?"),
      setMembership: try connection.prepare(
        "INSERT OR REPLACE INTO membership(one, bytes) VALUES(1, ?)"))
    try sync()
  }

  /// Lets go of pages that are kept in memory, as far as they are written.
  func releasePages() {
    tables.releaseMemory()
    connection.releaseMemory()
  }

  /// The members of the group as of the applied index, encoded; `nil`: no entry told of any.
  public func membership() throws(ProjectionError) -> [UInt8]? {
    let statement = try connection.prepare("SELECT bytes FROM main.membership")
    return try statement.step() ? statement.bytes(0) : nil
  }

  /// Bytes of the database in use.
  public var byteCount: Int {
    get throws(ProjectionError) {
      let pages = try connection.integer("PRAGMA page_count") ?? 0
      let free = try connection.integer("PRAGMA freelist_count") ?? 0
      let size = try connection.integer("PRAGMA page_size") ?? 0
      return Int((pages - free) * size)
    }
  }

  /// The present state, to begin from after a restart.
  public func loadCurrent() throws(ProjectionError) -> ProjectionCheckpoint {
    try Self.loadCurrent(connection, tables)
  }

  static func loadCurrent(
    _ connection: SQLiteConnection, _ tables: HistoryTables? = nil
  ) throws(ProjectionError) -> ProjectionCheckpoint {
    let meta = try ProjectionMeta.read(connection)
    let source = HistorySource(
      connection: connection, tables: [tables ?? HistoryTables(connection)], meta: meta,
      newestRevision: meta.revision)
    var places: [(key: Key, revision: Revision)] = []
    try source.forEachPresent(before: .max) { key, id in
      places.append((key, ProjectionSchema.revision(ofID: id)))
      return true
    }
    return ProjectionCheckpoint(
      entries: try source.entries(at: places), revision: meta.revision,
      appliedIndex: meta.appliedIndex, appliedTerm: meta.appliedTerm,
      requests: try RequestBlock.all(in: connection), stateHash: meta.stateHash)
  }
}

extension ProjectionMeta {
  func check(clusterID: UInt64, replicaID: UInt64) throws(ProjectionError) {
    guard self.clusterID == clusterID else {
      throw .otherCluster(found: self.clusterID, expected: clusterID)
    }
    guard self.replicaID == replicaID else {
      throw .otherReplica(found: self.replicaID, expected: replicaID)
    }
  }
}
