import CSQLite
import Foundation
import TestSupport
import Testing

@testable import EventStore

@Suite struct GatheredWritesTests {
  /// A file, and the calls that wrote it.
  private final class Disk {
    var bytes: [UInt8] = []
    var calls = 0
    var isFull = false

    func write(_ piece: UnsafeRawBufferPointer, _ offset: Int64) -> Int32 {
      if isFull { return SQLITE_FULL }
      calls += 1
      let end = Int(offset) + piece.count
      if bytes.count < end { bytes += [UInt8](repeating: 0, count: end - bytes.count) }
      bytes.replaceSubrange(Int(offset)..<end, with: piece)
      return SQLITE_OK
    }
  }

  private let disk = Disk()
  private var writes = GatheredWrites()

  private mutating func add(_ text: String, at offset: Int64, isLast: Bool = false) -> Int32 {
    Array(text.utf8).withUnsafeBytes {
      writes.add($0, at: offset, isLast: isLast, disk.write)
    }
  }

  @Test mutating func whatFollowsIsWrittenInOneCall() {
    #expect(add("ab", at: 0) == SQLITE_OK)
    #expect(add("cd", at: 2) == SQLITE_OK)
    #expect(disk.calls == 0)
    #expect(writes.overlaps(3..<9))
    #expect(!writes.overlaps(4..<9))
    #expect(add("ef", at: 4, isLast: true) == SQLITE_OK)
    #expect(disk.calls == 1)
    #expect(disk.bytes == Array("abcdef".utf8))
    #expect(!writes.overlaps(0..<9))
  }

  @Test mutating func whatIsWrittenTwiceKeepsTheLaterBytes() {
    _ = add("abcdef", at: 0)
    _ = add("XY", at: 2)
    _ = add("!", at: 5)
    #expect(writes.flush(disk.write) == SQLITE_OK)
    #expect(disk.bytes == Array("abXYe!".utf8))
  }

  /// A piece that SQLite was told has failed must not come to the file later: it may end a transaction.
  @Test mutating func whatFailedIsForgottenAndWhatCameBeforeIsTriedAgain() {
    _ = add("ab", at: 0)
    disk.isFull = true
    #expect(add("cd", at: 2, isLast: true) == SQLITE_FULL)
    #expect(add("zz", at: 9) == SQLITE_FULL)
    disk.isFull = false
    #expect(add("ef", at: 2) == SQLITE_OK)
    #expect(writes.flush(disk.write) == SQLITE_OK)
    #expect(disk.bytes == Array("abef".utf8))
  }

  @Test mutating func noMoreIsGatheredThanOneCallTakes() {
    let page = String(repeating: "p", count: 8_192)
    for number in 0..<40 { #expect(add(page, at: Int64(number * 8_192)) == SQLITE_OK) }
    #expect(writes.flush(disk.write) == SQLITE_OK)
    #expect(disk.calls == 3)
    #expect(disk.bytes.count == 40 * 8_192)
  }
}

@Suite struct SQLiteFilesTests {
  /// What another process would find if this one were killed now: read with SQLite's own files.
  private static func found(_ path: String, _ folder: String) throws -> [Int64] {
    let copy = "\(folder)/copy-\(UUID().uuidString)"
    for suffix in ["", "-wal"] where FileManager.default.fileExists(atPath: path + suffix) {
      try FileManager.default.copyItem(atPath: path + suffix, toPath: copy + suffix)
    }
    var handle: OpaquePointer?
    try #require(sqlite3_open(copy, &handle) == SQLITE_OK)
    defer { sqlite3_close(handle) }
    var statement: OpaquePointer?
    try #require(
      sqlite3_prepare_v2(handle, "SELECT id, length(bytes) FROM t ORDER BY id", -1, &statement, nil)
        == SQLITE_OK)
    defer { sqlite3_finalize(statement) }
    var rows: [Int64] = []
    while sqlite3_step(statement) == SQLITE_ROW {
      rows += [sqlite3_column_int64(statement, 0), sqlite3_column_int64(statement, 1)]
    }
    return rows
  }

  @Test(arguments: 0..<4 as Range<UInt64>)
  func eachCommittedTransactionIsInTheFiles(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let directory = try TemporaryDirectory()
    let path = directory.path + "/a.sqlite"
    let connection = try SQLiteConnection(path: path, mode: .readWrite)
    // So little memory that pages are written before their transaction ends.
    try connection.execute(
      """
      PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA cache_size = 10;
      CREATE TABLE t(id INTEGER PRIMARY KEY, bytes BLOB);
      """)
    connection.checkpoint(afterPages: 200)
    let put = try connection.prepare("INSERT OR REPLACE INTO t VALUES(?, zeroblob(?))")
    var model: [Int64: Int64] = [:]
    for _ in 0..<40 {
      var changed = model
      let isKept = Int.random(in: 0..<4, using: &random) > 0
      do {
        try connection.transaction { () throws(ProjectionError) in
          for _ in 0..<Int.random(in: 1...30, using: &random) {
            let id = Int64.random(in: 0..<60, using: &random)
            let length = Int64.random(in: 0..<30_000, using: &random)
            put.bind(1, id)
            put.bind(2, length)
            try put.run()
            changed[id] = length
          }
          if !isKept { throw .failed("to be rolled back") }
        }
        model = changed
      } catch {
        #expect(!isKept, "\(error)")
      }
      try connection.checkpointIfDue()
      let expected = model.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] }
      #expect(try Self.found(path, directory.path) == expected, "seed \(seed)")
    }
  }

  /// More than reaches the disk in one step, with the first time earlier than the others.
  @Test func aLargeCheckpointLosesNothing() throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/a.sqlite"
    let connection = try SQLiteConnection(path: path, mode: .readWrite)
    try connection.execute(
      "PRAGMA journal_mode = WAL; CREATE TABLE t(id INTEGER PRIMARY KEY, bytes BLOB);")
    connection.checkpoint(afterPages: 5_000, first: 2_500)
    let put = try connection.prepare("INSERT INTO t VALUES(?, randomblob(?))")
    // SQLite's log begins anew with the first write after all of it was worked in.
    var beganAnew: [Int] = []
    var loggedPages = 0
    for id in 0..<60 {
      put.bind(1, Int64(id))
      put.bind(2, Int64(1 << 20))
      try put.run()
      let pages = try #require(connection.checkpoints).loggedPages
      if pages < loggedPages { beganAnew.append(id) }
      loggedPages = pages
      try connection.checkpointIfDue()
    }
    #expect(beganAnew == [10, 30, 50])
    let rows = try Self.found(path, directory.path)
    #expect(rows == (0..<60).flatMap { [Int64($0), 1 << 20] })
  }
}
