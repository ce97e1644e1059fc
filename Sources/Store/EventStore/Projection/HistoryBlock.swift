import Keyspace

/// What `HistoryBlockBuilder` made, to be read: events in their order, at least one.
struct HistoryBlock {
  /// An event, of which key and value are still where they are.
  struct Row {
    var id: Int64
    var revision: Revision
    var kind: Event.Kind
    var createRevision: Revision
    var previousRevision: Revision
    var cause: Revision
    var timeMilliseconds: UInt64
    var requestID: UInt64
    var key: Range<Int>
    var value: Range<Int>
    /// In `writers`.
    var writer: Int
  }

  let bytes: [UInt8]
  let rows: [Row]
  /// Without causes.
  let writers: [Provenance]

  var firstID: Int64 { rows[0].id }
  var lastID: Int64 { rows[rows.count - 1].id }

  /// - Throws: `damaged` for everything that the builder does not make.
  init(_ bytes: [UInt8]) throws(ProjectionError) {
    var reader = RowReader(bytes)
    var rows: [Row] = []
    var writers: [Provenance] = []
    var (revision, time, last) = (Revision(0), UInt64(0), Int64(-1))
    while !reader.isAtEnd {
      let flags = try reader.byte()
      revision &+= try reader.varint()
      let position = try reader.varint()
      guard revision < 1 << 48, position < 1 << ProjectionSchema.positionBits, flags < 4 else {
        throw .damaged("a history block contains an invalid value")
      }
      let id = ProjectionSchema.id(revision, position: Int(position))
      guard id > last else { throw .damaged("a history block is out of order") }
      last = id
      let created = revision &- (try reader.varint())
      let replaced = try reader.varint()
      let cause = try reader.varint()
      let later = try reader.varint()
      time &+= later >> 1 ^ (0 &- (later & 1))
      let requestID = try reader.fixed()
      if flags & HistoryBlockBuilder.otherWriter != 0 {
        writers.append(
          Provenance(
            user: try reader.text(), impersonator: try reader.text(),
            storedAgent: try reader.text(), verb: try reader.text(),
            subresource: try reader.text()))
      }
      guard !writers.isEmpty else { throw .damaged("a history block has no writer information") }
      let key = try reader.range()
      rows.append(
        Row(
          id: id, revision: revision,
          kind: flags & HistoryBlockBuilder.deletion != 0 ? .delete : .put,
          createRevision: created, previousRevision: replaced == 0 ? 0 : revision &- replaced,
          cause: cause, timeMilliseconds: time, requestID: requestID, key: key,
          value: try reader.range(), writer: writers.count - 1))
    }
    guard !rows.isEmpty else { throw .damaged("a history block is empty") }
    self.bytes = bytes
    self.rows = rows
    self.writers = writers
  }

  func key(_ row: Row) -> Key { Key(bytes: Array(bytes[row.key])) }

  func entry(_ row: Row) -> Entry {
    Entry(
      key: key(row), value: Array(bytes[row.value]), createRevision: row.createRevision,
      modRevision: row.revision)
  }

  func event(_ row: Row, isCommitted: Bool = true) -> HistoryEvent {
    var provenance = writers[row.writer]
    provenance.cause = row.cause
    return HistoryEvent(
      revision: row.revision, position: ProjectionSchema.position(ofID: row.id), kind: row.kind,
      key: key(row), value: Array(bytes[row.value]), createRevision: row.createRevision,
      previousRevision: row.previousRevision, provenance: provenance,
      timeMilliseconds: row.timeMilliseconds, requestID: row.requestID, isCommitted: isCommitted)
  }

  /// The place of the first row that is not before `id`.
  func firstIndex(from id: Int64) -> Int {
    var (low, high) = (0, rows.count)
    while low < high {
      let middle = (low + high) / 2
      if rows[middle].id < id { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// What `revision` did to `key`.
  func row(_ revision: Revision, _ key: Key) -> Row? {
    var index = firstIndex(from: ProjectionSchema.id(revision))
    while index < rows.count, rows[index].revision == revision {
      if bytes[rows[index].key].elementsEqual(key.bytes) { return rows[index] }
      index += 1
    }
    return nil
  }
}
