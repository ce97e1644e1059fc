import ChildProcesses
import EventLog
import Foundation
import Keyspace

/// Puts together what a folder's projection and log have.
struct FolderHistoryBuilder {
  let path: String
  private var notes: [String] = []
  private var temporary: TemporaryFolder?
  private var replayed = 0
  private var uncommitted = 0

  init(path: String) { self.path = path }

  private var projectionPath: String { "\(path)/\(Projection.fileName)" }

  mutating func open() throws(ProjectionError) -> FolderHistory {
    // First the projection: what the log has lost to retention by then, the projection has.
    let (connection, tables, isEmpty) = try openProjection()
    var meta = try ProjectionMeta.read(connection)
    let log = try openLog(isNeeded: isEmpty, after: isEmpty ? nil : meta.appliedIndex)
    if log == nil, isEmpty {
      throw .missing("\(path) contains neither a log nor a projection; specify a replica's data directory")
    }
    if isEmpty, let log {
      (meta.clusterID, meta.replicaID) = (log.clusterID, log.replicaID)
      if log.base.index > 0 {
        throw .missing(
          "\(projectionPath) is unusable, and the log in \(path) starts after entry "
            + "\(log.base.index); use another replica for earlier entries. "
            + notes.joined(separator: "; "))
      }
    }
    var source = HistorySource(
      connection: connection, tables: [tables], meta: meta, newestRevision: meta.revision)
    try replay(log, to: &source)
    let reader = HistoryReader(source)
    return FolderHistory(
      reader: reader, notes: notes, replayedEntries: replayed, uncommittedEntries: uncommitted,
      temporary: temporary)
  }

  /// The folder's projection in a transaction, or an empty one.
  private mutating func openProjection() throws(ProjectionError) -> (
    SQLiteConnection, HistoryTables, Bool
  ) {
    if FileManager.default.fileExists(atPath: projectionPath) {
      do throws(ProjectionError) {
        let connection = try connect()
        try connection.execute("BEGIN")
        let tables = try EarlierProjection.tables(connection)
        _ = try Projection.loadCurrent(connection, tables).restored()
        return (connection, tables, false)
      } catch .damaged(let reason) {
        notes.append("\(projectionPath) is corrupt (\(reason)); replaying the log instead")
      } catch {
        throw error
      }
    } else {
      notes.append("\(projectionPath) is missing; replaying the log instead")
    }
    let folder = try TemporaryFolder()
    temporary = folder
    let empty = "\(folder.path)/\(Projection.fileName)"
    try Projection.create(empty, clusterID: 0, replicaID: 0)
    let connection = try SQLiteConnection(path: empty, mode: .readWrite)
    try connection.execute("BEGIN")
    return (connection, HistoryTables(connection), true)
  }

  private mutating func connect() throws(ProjectionError) -> SQLiteConnection {
    if FolderLock.isHeld(path) || FolderLock.isHeld("\(path)/log") {
      return try SQLiteConnection(path: projectionPath, mode: .readOnly)
    }
    let attributes = try? FileManager.default.attributesOfItem(atPath: projectionPath + "-wal")
    guard let size = attributes?[.size] as? Int, size > 0 else {
      return try SQLiteConnection(path: projectionPath, mode: .immutable)
    }
    // The replica was killed, and its write-ahead log is yet to be worked in: in a copy.
    let folder = try TemporaryFolder()
    temporary = folder
    let copy = "\(folder.path)/\(Projection.fileName)"
    do {
      for suffix in ["", "-wal"] {
        try PrivateFile.copy(projectionPath + suffix, to: copy + suffix)
      }
    } catch { throw .failed("copy \(projectionPath): \(error)") }
    return try SQLiteConnection(path: copy, mode: .readWrite)
  }

  private mutating func openLog(isNeeded: Bool, after applied: UInt64?) throws(ProjectionError)
    -> LogReader<FileDisk>?
  {
    let folder = "\(path)/log"
    guard FileManager.default.fileExists(atPath: folder) else {
      notes.append("\(folder) is missing; reading only the projection")
      return nil
    }
    do {
      let disk: FileDisk
      do { disk = try FileDisk(path: folder, access: .readOnly) } catch {
        throw LogError.disk(error)
      }
      let log = try LogReader(disk: disk, after: applied)
      if let torn = log?.tornTail {
        notes.append(
          "\(torn.segment) ends at byte \(torn.offset) with an incomplete write of "
            + "\(torn.bytes) bytes, which is ignored")
      }
      return log
    } catch let error as LogError {
      // What the projection has can be read all the same.
      if !isNeeded {
        notes.append("cannot read the log; reading only the projection: \(error)")
        return nil
      }
      throw .failed(error.description)
    } catch {
      throw .failed("\(error)")
    }
  }

  /// Applies what the log has beyond the projection, and adds it to `source`.
  private mutating func replay(
    _ log: LogReader<FileDisk>?, to source: inout HistorySource
  ) throws(ProjectionError) {
    let (connection, meta) = (source.connection, source.meta)
    guard let log, log.lastIndex > meta.appliedIndex else { return }
    guard log.base.index <= meta.appliedIndex else {
      notes.append(
        "the log starts after entry \(log.base.index), but the projection ends at "
          + "\(meta.appliedIndex); ignoring the log because of the gap")
      return
    }
    var state = try Projection.loadCurrent(connection, source.tables[0]).restored()
    if source.tables[0].schema == "main" {
      source.tables.append(try HistoryTables.temporary(connection))
    }
    let tail = source.tables[source.tables.count - 1]
    source.committedRevision = state.revision
    var next = meta.appliedIndex + 1
    while next <= log.lastIndex {
      let records: [LogRecord]
      do {
        records = try log.records(from: next, through: log.lastIndex, maximumBytes: 16 << 20)
      } catch { throw .failed(error.description) }
      guard let last = records.last else { break }
      for record in records {
        let isCommitted = record.index <= log.vote.commit
        replayed += 1
        if !isCommitted { uncommitted += 1 }
        // As a replica does: what is no transaction changes nothing.
        guard record.kind == 1, let transaction = try? TransactionCodec.decode(record.payload)
        else { continue }
        try tail.add(state.apply(transaction).events)
        if isCommitted { source.committedRevision = state.revision }
      }
      try tail.store(compacted: meta.compactedRevision)
      next = last.index + 1
    }
    if uncommitted > 0 {
      notes.append(
        "the last \(uncommitted) log entries are not known to be committed on this replica")
    }
    source.newestRevision = state.revision
  }
}

/// Asks whether a process holds the lock of a folder, without waiting for it or changing it.
package enum FolderLock {
  package static func isHeld(_ folder: String) -> Bool {
    let descriptor = Glibc.open("\(folder)/lock", O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    // Closing gives a lock back that was free.
    return flock(descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK
  }
}
