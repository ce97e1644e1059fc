import CSQLite
import Glibc
import NIOConcurrencyHelpers

/// What SQLite asks of the files below a folder: each call may be made to fail.
///
/// SQLite's own files are taken over for the whole process, below `SQLiteFiles`. What doesn't concern the
/// folder passes, as tests run at the same time.
enum SQLiteCalls {
  enum Operation: String { case open, read, write, truncate, sync }

  /// The error number with which a call fails; `nil`: it passes.
  typealias Judge = @Sendable (_ operation: Operation, _ path: String) -> Int32?

  /// Has `judge` asked before each call for a file below `folder`, from the next opening on.
  static func watch(_ folder: String, _ judge: @escaping Judge) {
    install()
    watched.withLockedValue { $0.append((folder, judge)) }
  }

  static func unwatch(_ folder: String) {
    watched.withLockedValue { $0.removeAll { $0.folder == folder } }
  }

  /// Makes all syncs fail while `body` runs; returns how many did.
  static func failingSyncs(_ folder: String, during body: () throws -> Void) rethrows -> Int {
    let failed = NIOLockedValueBox(0)
    watch(folder) { operation, _ in
      guard operation == .sync else { return nil }
      failed.withLockedValue { $0 += 1 }
      return EIO
    }
    defer { unwatch(folder) }
    try body()
    return failed.withLockedValue { $0 }
  }

  /// To be called before the files are opened whose calls are to be watched later.
  static func install() { _ = installed }

  // MARK: In SQLite's place

  private typealias File = UnsafeMutablePointer<sqlite3_file>
  private typealias Open =
    @convention(c) (
      UnsafeMutablePointer<sqlite3_vfs>?, UnsafePointer<CChar>?, File?, Int32,
      UnsafeMutablePointer<Int32>?
    ) -> Int32

  /// Methods that stand in the place of SQLite's own, and these.
  private struct Methods {
    var own: sqlite3_io_methods
    var replaced: UnsafePointer<sqlite3_io_methods>
  }

  private static let watched = NIOLockedValueBox<[(folder: String, judge: Judge)]>([])
  /// By the file's address: it is closed before another one has that.
  private static let paths = NIOLockedValueBox<[UInt: String]>([:])
  /// By SQLite's own, of which there are as many as it has kinds of files; they stay.
  private static let methods = NIOLockedValueBox<[UInt: UInt]>([:])
  private static let original: Open? = sqlite3_vfs_find(nil)?.pointee.xOpen

  private static let installed: Bool = {
    guard let vfs = sqlite3_vfs_find(nil), original != nil else { return false }
    vfs.pointee.xOpen = { vfs, name, file, flags, outcome in
      let path = name.map { String(cString: $0) } ?? ""
      if let file, SQLiteCalls.failure(.open, path) != nil {
        // Nothing is to be closed.
        file.pointee.pMethods = nil
        return SQLITE_CANTOPEN
      }
      let code = SQLiteCalls.original?(vfs, name, file, flags, outcome) ?? SQLITE_CANTOPEN
      if code == SQLITE_OK, let file { SQLiteCalls.opened(file, path) }
      return code
    }
    return true
  }()

  private static func opened(_ file: File, _ path: String) {
    guard let own = file.pointee.pMethods else { return }
    paths.withLockedValue { $0[UInt(bitPattern: file)] = path }
    let kept = methods.withLockedValue { methods in
      if let known = methods[UInt(bitPattern: own)] { return known }
      let made = UnsafeMutablePointer<Methods>.allocate(capacity: 1)
      made.initialize(to: Methods(own: own.pointee, replaced: own))
      replace(&made.pointee.own)
      methods[UInt(bitPattern: own)] = UInt(bitPattern: made)
      return UInt(bitPattern: made)
    }
    file.pointee.pMethods = UnsafePointer(bitPattern: kept)
  }

  private static func replace(_ methods: inout sqlite3_io_methods) {
    methods.xRead = { file, buffer, count, offset in
      SQLiteCalls.call(.read, file) { $0.pointee.xRead(file, buffer, count, offset) }
    }
    methods.xWrite = { file, bytes, count, offset in
      SQLiteCalls.call(.write, file) { $0.pointee.xWrite(file, bytes, count, offset) }
    }
    methods.xTruncate = { file, size in
      SQLiteCalls.call(.truncate, file) { $0.pointee.xTruncate(file, size) }
    }
    methods.xSync = { file, flags in
      SQLiteCalls.call(.sync, file) { $0.pointee.xSync(file, flags) }
    }
  }

  private static func call(
    _ operation: Operation, _ file: File?, _ own: (UnsafePointer<sqlite3_io_methods>) -> Int32
  ) -> Int32 {
    guard let file, let methods = file.pointee.pMethods else { return SQLITE_MISUSE }
    let isWatched = watched.withLockedValue { !$0.isEmpty }
    if isWatched, let path = paths.withLockedValue({ $0[UInt(bitPattern: file)] }),
      let number = failure(operation, path)
    {
      return code(of: operation, number)
    }
    return own(
      UnsafeRawPointer(methods).assumingMemoryBound(to: Methods.self).pointee.replaced)
  }

  private static func failure(_ operation: Operation, _ path: String) -> Int32? {
    let found = watched.withLockedValue { $0.first { path.hasPrefix($0.folder) } }
    return found?.judge(operation, path)
  }

  /// What SQLite makes of a system call that failed.
  private static func code(of operation: Operation, _ number: Int32) -> Int32 {
    switch operation {
    case .open: SQLITE_CANTOPEN
    case .read: SQLITE_IOERR | (1 << 8)  // SQLITE_IOERR_READ
    case .write: number == ENOSPC ? SQLITE_FULL : SQLITE_IOERR | (3 << 8)  // SQLITE_IOERR_WRITE
    case .truncate: SQLITE_IOERR | (6 << 8)  // SQLITE_IOERR_TRUNCATE
    case .sync: SQLITE_IOERR | (4 << 8)  // SQLITE_IOERR_FSYNC
    }
  }
}
