import Keyspace

#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

/// Goes through a run of versions, a row at a time.
final class VersionCursor {
  private let tables: HistoryTables
  private let run: Int64
  // One thread at a time uses a cursor, and nobody looks at it while it moves.
  @exclusivity(unchecked) private(set) var version = VersionChunk()
  /// Where the row begins that is being read.
  private var row: (key: [UInt8], id: Int64) = ([], 0)

  /// Begins with the first version of `start` or a later key; `nil`: there is none.
  init?(_ tables: HistoryTables, run: Int64, from start: Key) throws(ProjectionError) {
    self.tables = tables
    self.run = run
    var isThere = false
    if !start.bytes.isEmpty {
      // The last row that begins before the key may have it.
      isThere = try read(.versionsUpTo, (start.bytes, -1))
    }
    if !isThere { isThere = try read(.firstVersions, nil) }
    guard isThere else { return nil }
    repeat {
      guard try next() else { return nil }
    } while version.key < start
  }

  /// Goes to the next version; false: that was the last.
  func next() throws(ProjectionError) -> Bool {
    while try !version.next() {
      guard try read(.versionsAfter, row) else { return false }
    }
    return true
  }

  private static func isBefore(
    _ left: (key: [UInt8], id: Int64), _ right: (key: [UInt8], id: Int64)
  ) -> Bool {
    left.key == right.key
      ? left.id < right.id : left.key.lexicographicallyPrecedes(right.key)
  }

  private func read(
    _ query: HistoryTables.Query, _ place: (key: [UInt8], id: Int64)?
  ) throws(ProjectionError) -> Bool {
    let statement = try tables.statement(query)
    defer { statement.reset() }
    statement.bind(1, run)
    if let place {
      statement.bind(2, place.key)
      statement.bind(3, place.id)
    }
    guard try statement.step() else { return false }
    let found = (key: statement.bytes(0), id: statement.integer(1))
    // A number that was changed into a text sorts elsewhere than it reads: the same row would come
    // again and again.
    if query == .versionsAfter, let place, !Self.isBefore(place, found) {
      throw .damaged("version rows are out of order")
    }
    row = found
    version.read(try statement.opened(2))
    return true
  }
}

/// Several runs as one, in the order of keys, and then of ids: a heap of cursors.
struct MergedVersions {
  private var cursors: [VersionCursor]

  init(_ cursors: [VersionCursor]) {
    self.cursors = cursors
    for index in stride(from: cursors.count / 2 - 1, through: 0, by: -1) { siftDown(index) }
  }

  /// `nil`: there are no more.
  var first: VersionCursor? { cursors.first }

  /// Goes on after the first.
  mutating func next() throws(ProjectionError) {
    if try !cursors[0].next() {
      cursors.swapAt(0, cursors.count - 1)
      cursors.removeLast()
    }
    siftDown(0)
  }

  private mutating func siftDown(_ start: Int) {
    var index = start
    while true {
      var least = index
      for child in (2 * index + 1)...(2 * index + 2) where child < cursors.count {
        if Self.precedes(cursors[child], cursors[least]) { least = child }
      }
      if least == index { return }
      cursors.swapAt(index, least)
      index = least
    }
  }

  private static func precedes(_ left: VersionCursor, _ right: VersionCursor) -> Bool {
    let order = left.version.key.order(to: right.version.key)
    return order == 0 ? left.version.id < right.version.id : order < 0
  }
}

extension Key {
  /// Below 0: it comes before `other`; 0: it is the same.
  func order(to other: Key) -> Int {
    bytes.withUnsafeBufferPointer { left in
      other.bytes.withUnsafeBufferPointer { right in
        let common = min(left.count, right.count)
        if common > 0, let left = left.baseAddress, let right = right.baseAddress {
          let order = memcmp(left, right, common)
          if order != 0 { return Int(order) }
        }
        return left.count - right.count
      }
    }
  }

  /// In memory of its own, and no more than it needs.
  var copy: Key { Key(bytes: bytes.withUnsafeBufferPointer { Array($0) }) }

  /// Becomes another key, in the room that it has.
  mutating func replace(by other: Key) {
    bytes.removeAll(keepingCapacity: true)
    bytes.append(contentsOf: other.bytes)
  }
}
