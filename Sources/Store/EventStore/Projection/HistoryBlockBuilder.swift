import Keyspace

/// Makes the content of a block of history: events in their order, for one row of the database. A
/// row for each of them would cost several times as much as its bytes.
///
/// Each event: a byte of flags (1: a deletion, 2: who wrote it is not the one before); revision, as
/// what it adds to the one before; position; by how much the key's creation and what was replaced
/// are earlier (0: nothing was replaced); the cause; the time, as its difference to the one before
/// in zigzag; the request id (8 bytes); with flag 2 user, impersonator, agent, verb and
/// subresource; key; value. Numbers are varints, texts and bytes come after their length.
struct HistoryBlockBuilder {
  /// From so many bytes on a block is full: LZ4 is at its fastest below 64 KiB.
  static let fullBytes = 60 << 10

  static let deletion: UInt8 = 1
  static let otherWriter: UInt8 = 2

  private(set) var bytes: [UInt8] = []
  private(set) var count = 0
  private(set) var firstID: Int64 = 0
  private(set) var lastID: Int64 = 0
  private(set) var leastMilliseconds: UInt64 = .max
  private(set) var greatestMilliseconds: UInt64 = 0
  private var revision: Revision = 0
  private var timeMilliseconds: UInt64 = 0
  private var writer: Provenance?

  /// Whether an event of `revision` belongs into another block. Those of one revision stay
  /// together.
  func isFull(before revision: Revision) -> Bool {
    bytes.count >= Self.fullBytes && revision != self.revision
  }

  mutating func removeAll() {
    var room: [UInt8] = []
    swap(&room, &bytes)
    room.removeAll(keepingCapacity: room.capacity <= 4 * Self.fullBytes)
    self = HistoryBlockBuilder()
    bytes = room
  }

  mutating func add(_ event: Event, position: Int) {
    add(
      event.revision, position, event.kind,
      created: event.previous?.createRevision ?? event.revision,
      previous: event.previous?.modRevision ?? 0, event.timeMilliseconds, event.requestID,
      event.provenance)
    bytes.append(block: event.key.bytes)
    bytes.append(block: event.value)
  }

  mutating func add(_ event: HistoryEvent) {
    add(
      event.revision, event.position, event.kind, created: event.createRevision,
      previous: event.previousRevision, event.timeMilliseconds, event.requestID, event.provenance)
    bytes.append(block: event.key.bytes)
    bytes.append(block: event.value)
  }

  /// All but key and value.
  private mutating func add(
    _ revision: Revision, _ position: Int, _ kind: Event.Kind, created: Revision,
    previous: Revision, _ timeMilliseconds: UInt64, _ requestID: UInt64, _ provenance: Provenance
  ) {
    lastID = ProjectionSchema.id(revision, position: position)
    if count == 0 { firstID = lastID }
    count += 1
    leastMilliseconds = min(leastMilliseconds, timeMilliseconds)
    greatestMilliseconds = max(greatestMilliseconds, timeMilliseconds)
    let isSameWriter = writer.map { $0.hasSameWriter(as: provenance) } ?? false
    bytes.append(
      (kind == .delete ? Self.deletion : 0) | (isSameWriter ? 0 : Self.otherWriter))
    bytes.append(varint: revision &- self.revision)
    bytes.append(varint: UInt64(truncatingIfNeeded: position))
    bytes.append(varint: revision &- created)
    bytes.append(varint: previous == 0 ? 0 : revision &- previous)
    bytes.append(varint: provenance.cause)
    let later = Int64(bitPattern: timeMilliseconds &- self.timeMilliseconds)
    bytes.append(varint: UInt64(bitPattern: later << 1 ^ later >> 63))
    bytes.append(fixed: requestID)
    self.revision = revision
    self.timeMilliseconds = timeMilliseconds
    guard !isSameWriter else { return }
    writer = provenance
    bytes.append(text: provenance.user)
    bytes.append(text: provenance.impersonator)
    bytes.append(text: provenance.storedAgent)
    bytes.append(text: provenance.verb)
    bytes.append(text: provenance.subresource)
  }
}
