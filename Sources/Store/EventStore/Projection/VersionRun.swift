import Keyspace

#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

/// Makes the content of a row of `versions`: keys in their order, and of each the events that
/// changed it, oldest first.
///
/// Each version: how many bytes its key has alike with the one before; the others, after their
/// number; revision; position, and in the lowest bit whether it is a deletion. All numbers are
/// varints.
struct VersionChunkBuilder {
  /// From so many bytes on a row is full: who looks for a key reads half of one.
  static let fullBytes = 8_000

  private(set) var bytes: [UInt8] = []
  private(set) var firstKey = Key(bytes: [])
  private(set) var firstID: Int64 = 0
  private var lastKey: [UInt8] = []

  var isFull: Bool { bytes.count >= Self.fullBytes }

  mutating func add(_ key: Key, id: Int64, kind: Event.Kind) {
    if bytes.isEmpty {
      firstKey = Key(bytes: Array(key.bytes))
      firstID = id
      lastKey.removeAll(keepingCapacity: true)
    }
    let shared = Self.shared(lastKey, key.bytes)
    bytes.append(varint: UInt64(shared))
    bytes.append(varint: UInt64(key.bytes.count - shared))
    if shared < key.bytes.count {
      bytes.append(contentsOf: key.bytes[shared...])
      lastKey.removeSubrange(shared...)
      lastKey.append(contentsOf: key.bytes[shared...])
    } else if lastKey.count > shared {
      lastKey.removeSubrange(shared...)
    }
    bytes.append(varint: ProjectionSchema.revision(ofID: id))
    bytes.append(
      varint: UInt64(ProjectionSchema.position(ofID: id)) << 1 | (kind == .delete ? 1 : 0))
  }

  mutating func removeAll() { bytes.removeAll(keepingCapacity: true) }

  private static func shared(_ left: [UInt8], _ right: [UInt8]) -> Int {
    left.withUnsafeBufferPointer { left in
      right.withUnsafeBufferPointer { right in
        let end = min(left.count, right.count)
        var count = 0
        while count < end, left[count] == right[count] { count += 1 }
        return count
      }
    }
  }
}

/// Reads the versions in a row of `versions`, one after the other.
struct VersionChunk {
  private(set) var key = Key(bytes: [])
  private(set) var id: Int64 = 0
  private(set) var kind = Event.Kind.put
  private var reader = RowReader([])

  /// Goes on with the content of another row.
  mutating func read(_ bytes: [UInt8]) { reader = RowReader(bytes) }

  /// - Returns: false where there are no more.
  /// - Throws: `damaged` for everything that the builder does not make.
  mutating func next() throws(ProjectionError) -> Bool {
    guard !reader.isAtEnd else { return false }
    let shared = try reader.varint()
    let others = try reader.range()
    guard shared <= UInt64(key.bytes.count) else {
      throw .damaged("a key's shared prefix is longer than the previous key")
    }
    if Int(shared) < key.bytes.count || !others.isEmpty {
      key.bytes.removeSubrange(Int(shared)...)
      key.bytes.append(contentsOf: reader.bytes[others])
    }
    let revision = try reader.varint()
    let position = try reader.varint()
    guard revision < 1 << 48, position >> 1 < 1 << ProjectionSchema.positionBits else {
      throw .damaged("a key version refers to an invalid event")
    }
    id = ProjectionSchema.id(revision, position: Int(position >> 1))
    kind = position & 1 == 1 ? .delete : .put
    return true
  }
}

/// Writes a run of versions, which come sorted by key and id.
struct VersionRunWriter {
  private let tables: HistoryTables
  private let run: Int64
  private var chunk = VersionChunkBuilder()
  private var count: Int64 = 0

  init(_ tables: HistoryTables) throws(ProjectionError) {
    self.tables = tables
    let last = try tables.runs().last?.run ?? 0
    guard last < Int64.max else { throw .damaged("a version run has invalid number \(last)") }
    run = last + 1
  }

  mutating func add(_ key: Key, id: Int64, kind: Event.Kind) throws(ProjectionError) {
    if chunk.isFull { try store() }
    chunk.add(key, id: id, kind: kind)
    count += 1
  }

  /// A run without versions is none.
  mutating func finish() throws(ProjectionError) {
    guard count > 0 else { return }
    try store()
    try tables.run(.putRun, run, count)
  }

  private mutating func store() throws(ProjectionError) {
    // The keys' ends are not alike, and LZ4 would save little.
    _ = try tables.run(.putVersions, sealing: chunk.bytes, compresses: false, at: 4) {
      $0.bind(1, run)
      $0.bind(2, chunk.firstKey.bytes)
      $0.bind(3, chunk.firstID)
    }
    chunk.removeAll()
  }
}
