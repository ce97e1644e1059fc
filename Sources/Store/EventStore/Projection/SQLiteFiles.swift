import CSQLite
import Glibc

/// How connections that write reach their files: as SQLite does by itself, but in larger pieces.
/// (SQLite's own term for it is a VFS: sqlite.org/vfs.html.)
///
/// SQLite writes each page of its write-ahead log in two calls of the system, a frame's header of 24
/// bytes and the page, and copies it from there to the database in a third. With 128 KB at a time the
/// system takes a third to a half of the CPU.
///
/// - Nobody reads frames of the log before they are committed, which the header of the last one says: it
///   has the size of the database, where others have 0 (sqlite.org/fileformat2.html, section 4).
/// - What a checkpoint copies to the database is read there once SQLite has said that it is done. Where
///   all of the log is copied a sync follows, and only after that the log is written anew. A write that
///   then fails comes too late to call the checkpoint off: so on a disk that is nearly full nothing waits.
enum SQLiteFiles {
  /// What SQLite knows it by; `nil`: it can't be had, and SQLite's own is to be used.
  static let name: String? = register()

  /// What SQLite allocates for each file: this, and behind it what its own files are.
  private struct File {
    var methods: UnsafePointer<sqlite3_io_methods>?
    /// Retained until the file is closed; `nil` where nothing is gathered.
    var pending: Unmanaged<Pending>?
  }

  // A file is used from one thread at a time, and nobody looks at this while it changes.
  private final class Pending {
    @exclusivity(unchecked) var writes = GatheredWrites()
    /// Whether the next write may wait for others.
    @exclusivity(unchecked) var gathers: Bool
    let isLog: Bool
    private let path: String
    /// The write-ahead log once more. None of the database: closing that would end SQLite's locks.
    private let descriptor: Int32
    @exclusivity(unchecked) private var unspread: Range<Int64> = 0..<0
    /// What a checkpoint has written to the database since the last sync; `nil`: none is under way.
    @exclusivity(unchecked) var unsyncedBytes: Int?

    init(_ path: UnsafePointer<CChar>?, isLog: Bool) {
      self.isLog = isLog
      self.path = path.map { String(cString: $0) } ?? ""
      gathers = isLog
      descriptor = isLog ? Glibc.open(self.path, O_RDWR | O_CLOEXEC) : -1
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    var isDiskNearlyFull: Bool {
      DataDirectory.space(at: path).map { $0.free < 64 << 20 } ?? true
    }

    /// Has the system begin to write to the disk, a MiB at a time. What waited for a sync would go there
    /// all at once, and the replica's own log, which is synced for each write, would wait behind it.
    func spread(_ count: Int, _ offset: Int64) {
      guard descriptor >= 0 else { return }
      if offset != unspread.upperBound { unspread = offset..<offset }
      unspread = unspread.lowerBound..<(offset + Int64(count))
      guard unspread.count >= 1 << 20 else { return }
      taffrail_begin_writing(descriptor, unspread.lowerBound, Int64(unspread.count))
      unspread = unspread.upperBound..<unspread.upperBound
    }
  }

  private static let frameHeaderBytes = 24
  /// A checkpoint waits for the disk after so much: what is synced meanwhile, as the replica's own log is
  /// for each write, then has no more than that before it.
  private static let checkpointStepBytes = 8 << 20

  private typealias Handle = UnsafeMutablePointer<sqlite3_file>

  // SQLite's own, and our methods: both are there as long as the process, and never change.
  private nonisolated(unsafe) static let system = sqlite3_vfs_find(nil)
  private nonisolated(unsafe) static let methods = makeMethods()

  /// Forgets what was gathered for a transaction that was rolled back.
  static func discard(_ connection: OpaquePointer) {
    var handle: Handle?
    // In WAL mode that is the write-ahead log.
    let code = sqlite3_file_control(connection, "main", SQLITE_FCNTL_JOURNAL_POINTER, &handle)
    guard code == SQLITE_OK, let handle, handle.pointee.pMethods == UnsafePointer(methods) else {
      return
    }
    pending(handle)?.writes.discard()
  }

  private static func register() -> String? {
    guard let system else { return nil }
    let name = "taffrail"
    let own = UnsafeMutablePointer<sqlite3_vfs>.allocate(capacity: 1)
    own.initialize(to: system.pointee)
    own.pointee.szOsFile += Int32(MemoryLayout<File>.stride)
    own.pointee.pNext = nil
    own.pointee.zName = UnsafePointer(strdup(name))
    own.pointee.xOpen = { _, path, handle, flags, outcome in
      SQLiteFiles.open(path, handle, flags, outcome)
    }
    return sqlite3_vfs_register(own, 0) == SQLITE_OK ? name : nil
  }

  private static func open(
    _ path: UnsafePointer<CChar>?, _ handle: Handle?, _ flags: Int32,
    _ outcome: UnsafeMutablePointer<Int32>?
  ) -> Int32 {
    guard let handle, let system, let open = system.pointee.xOpen else { return SQLITE_CANTOPEN }
    let file = UnsafeMutableRawPointer(handle).bindMemory(to: File.self, capacity: 1)
    file.initialize(to: File())
    let inner = inner(handle)
    inner.pointee.pMethods = nil
    let code = open(system, path, inner, flags, outcome)
    // SQLite closes what has methods, also where it could not be opened.
    guard inner.pointee.pMethods != nil else { return code }
    file.pointee.methods = UnsafePointer(methods)
    if flags & (SQLITE_OPEN_WAL | SQLITE_OPEN_MAIN_DB) != 0 {
      file.pointee.pending = .passRetained(
        Pending(path, isLog: flags & SQLITE_OPEN_WAL != 0))
    }
    return code
  }

  private static func inner(_ handle: Handle) -> Handle {
    (UnsafeMutableRawPointer(handle) + MemoryLayout<File>.stride)
      .assumingMemoryBound(to: sqlite3_file.self)
  }

  private static func pending(_ handle: Handle) -> Pending? {
    pointer(handle).pointee.pending?.takeUnretainedValue()
  }

  private static func pointer(_ handle: Handle) -> UnsafeMutablePointer<File> {
    UnsafeMutableRawPointer(handle).assumingMemoryBound(to: File.self)
  }

  /// Calls a method of SQLite's own file, which has all that SQLite calls.
  private static func pass(
    _ handle: Handle?, _ call: (UnsafePointer<sqlite3_io_methods>, Handle) -> Int32
  ) -> Int32 {
    guard let handle, let methods = inner(handle).pointee.pMethods else { return SQLITE_MISUSE }
    return call(methods, inner(handle))
  }

  /// Has the system know all that was written before.
  private static func passFlushed(
    _ handle: Handle?, _ call: (UnsafePointer<sqlite3_io_methods>, Handle) -> Int32
  ) -> Int32 {
    if let handle, let pending = pending(handle) {
      let code = pending.writes.flush { write(handle, $0, $1) }
      guard code == SQLITE_OK else { return code }
    }
    return pass(handle, call)
  }

  private static func write(
    _ handle: Handle, _ bytes: UnsafeRawBufferPointer, _ offset: Int64
  ) -> Int32 {
    let code = pass(handle) {
      $0.pointee.xWrite($1, bytes.baseAddress, Int32(bytes.count), offset)
    }
    if code == SQLITE_OK, let pending = pending(handle) {
      pending.spread(bytes.count, offset)
      if let unsynced = pending.unsyncedBytes { pending.unsyncedBytes = unsynced + bytes.count }
    }
    return code
  }

  /// Has what a checkpoint has written so far reach the disk, if it is much. A failure is one of the write
  /// that comes next, so that SQLite calls the checkpoint off: another sync would not tell of it.
  private static func step(_ handle: Handle, _ pending: Pending) -> Int32 {
    guard let unsynced = pending.unsyncedBytes, unsynced >= checkpointStepBytes else {
      return SQLITE_OK
    }
    pending.unsyncedBytes = 0
    return pass(handle) { $0.pointee.xSync($1, SQLITE_SYNC_NORMAL) }
  }

  private static func makeMethods() -> UnsafeMutablePointer<sqlite3_io_methods> {
    let kept = UnsafeMutablePointer<sqlite3_io_methods>.allocate(capacity: 1)
    kept.initialize(to: sqlite3_io_methods())
    // Without the methods for files that are mapped into memory, which nobody asks for.
    kept.pointee.iVersion = 2
    setContent(&kept.pointee)
    setOthers(&kept.pointee)
    return kept
  }

  private static func setContent(_ methods: inout sqlite3_io_methods) {
    methods.xClose = { handle in
      if let handle, let pending = SQLiteFiles.pending(handle) {
        // Of the log it belongs to no transaction that was committed; what the database lacks the log has.
        if !pending.isLog { _ = pending.writes.flush { SQLiteFiles.write(handle, $0, $1) } }
        SQLiteFiles.pointer(handle).pointee.pending?.release()
      }
      return SQLiteFiles.pass(handle) { $0.pointee.xClose($1) }
    }
    methods.xRead = { handle, buffer, count, offset in
      let range = offset..<(offset + Int64(count))
      let isPending =
        handle.flatMap { SQLiteFiles.pending($0) }?.writes.overlaps(range) ?? false
      let read = isPending ? SQLiteFiles.passFlushed : SQLiteFiles.pass
      return read(handle) { $0.pointee.xRead($1, buffer, count, offset) }
    }
    methods.xWrite = { handle, bytes, count, offset in
      guard let handle else { return SQLITE_MISUSE }
      let piece = UnsafeRawBufferPointer(start: bytes, count: Int(count))
      guard let pending = SQLiteFiles.pending(handle) else {
        return SQLiteFiles.write(handle, piece, offset)
      }
      if pending.isLog, piece.count == SQLiteFiles.frameHeaderBytes {
        pending.gathers = piece.loadUnaligned(fromByteOffset: 4, as: UInt32.self) == 0
      }
      var code = SQLiteFiles.step(handle, pending)
      if code == SQLITE_OK {
        code = pending.writes.add(piece, at: offset, isLast: !pending.gathers) {
          SQLiteFiles.write(handle, $0, $1)
        }
      }
      // The checkpoint is called off, and the log still has all of it.
      if code != SQLITE_OK, !pending.isLog { pending.writes.discard() }
      return code
    }
    methods.xTruncate = { handle, size in
      SQLiteFiles.passFlushed(handle) { $0.pointee.xTruncate($1, size) }
    }
    methods.xSync = { handle, flags in
      SQLiteFiles.passFlushed(handle) { $0.pointee.xSync($1, flags) }
    }
    methods.xFileSize = { handle, size in
      SQLiteFiles.passFlushed(handle) { $0.pointee.xFileSize($1, size) }
    }
  }

  private static func setOthers(_ methods: inout sqlite3_io_methods) {
    methods.xLock = { handle, level in SQLiteFiles.pass(handle) { $0.pointee.xLock($1, level) } }
    methods.xUnlock = { handle, level in SQLiteFiles.pass(handle) { $0.pointee.xUnlock($1, level) }
    }
    methods.xCheckReservedLock = { handle, found in
      SQLiteFiles.pass(handle) { $0.pointee.xCheckReservedLock($1, found) }
    }
    methods.xFileControl = { handle, operation, argument in
      if let handle, let pending = SQLiteFiles.pending(handle), !pending.isLog {
        if operation == SQLITE_FCNTL_CKPT_START {
          pending.gathers = !pending.isDiskNearlyFull
          pending.unsyncedBytes = 0
        }
        if operation == SQLITE_FCNTL_CKPT_DONE {
          // Where it fails it is tried again with whatever is next asked of the file.
          _ = pending.writes.flush { SQLiteFiles.write(handle, $0, $1) }
          pending.gathers = false
          pending.unsyncedBytes = nil
        }
      }
      return SQLiteFiles.pass(handle) { $0.pointee.xFileControl($1, operation, argument) }
    }
    methods.xSectorSize = { handle in SQLiteFiles.pass(handle) { $0.pointee.xSectorSize($1) } }
    methods.xDeviceCharacteristics = { handle in
      SQLiteFiles.pass(handle) { $0.pointee.xDeviceCharacteristics($1) }
    }
    methods.xShmMap = { handle, page, size, extends, memory in
      SQLiteFiles.pass(handle) { $0.pointee.xShmMap($1, page, size, extends, memory) }
    }
    methods.xShmLock = { handle, offset, count, flags in
      SQLiteFiles.pass(handle) { $0.pointee.xShmLock($1, offset, count, flags) }
    }
    methods.xShmBarrier = { handle in
      _ = SQLiteFiles.pass(handle) { methods, file in
        methods.pointee.xShmBarrier(file)
        return SQLITE_OK
      }
    }
    methods.xShmUnmap = { handle, removes in
      SQLiteFiles.pass(handle) { $0.pointee.xShmUnmap($1, removes) }
    }
  }
}
