import Keyspace
import TestSupport
import Testing

@testable import EventStore

@Suite struct HistoryBlockTests {
  private static func event(
    _ revision: Revision, _ position: Int = 0, _ kind: Event.Kind = .put, key: String = "pods/a/b",
    value: [UInt8] = Array("{}".utf8), user: String = "anna", time: UInt64 = 1_000
  ) -> HistoryEvent {
    HistoryEvent(
      revision: revision, position: position, kind: kind, key: Key(key), value: value,
      createRevision: revision / 2, previousRevision: revision % 3 == 0 ? 0 : revision - 1,
      provenance: Provenance(
        user: user, impersonator: revision % 2 == 0 ? "root" : "", agent: "kubectl/ß",
        verb: "update", subresource: "status", cause: revision / 3,
        reason: position == 1 ? "no heartbeat for 40 s" : ""),
      timeMilliseconds: time, requestID: revision &* 0x9E37_79B9_7F4A_7C15, isCommitted: true)
  }

  private static let events: [HistoryEvent] = [
    event(1), event(2, 0, .delete, value: []), event(2, 1, key: "", value: [0]),
    event(2, 7, key: "nodes//n1", time: 5), event(300, user: ""), event(301, user: "bert", time: 0),
    event(90_000, value: Array(repeating: 7, count: 5_000), time: .max),
    event(1 << 47, 9_999, key: String(repeating: "k", count: 300), time: 1_700_000_000_000),
  ]

  private static func content(_ events: [HistoryEvent]) -> [UInt8] {
    var block = HistoryBlockBuilder()
    for event in events { block.add(event) }
    return block.bytes
  }

  private static func sealed(_ content: [UInt8], compresses: Bool) -> [UInt8] {
    var room: [UInt8] = []
    let count = SealedRow.seal(content, compresses: compresses, into: &room)
    return Array(room[..<count])
  }

  private static func open(_ row: [UInt8]) throws -> [UInt8] {
    try row.withUnsafeBytes { try SealedRow.open($0) }
  }

  @Test func whatIsAddedIsRead() throws {
    let block = try HistoryBlock(Self.content(Self.events))
    #expect(block.rows.map { block.event($0) } == Self.events)
    for event in Self.events {
      let row = try #require(block.row(event.revision, event.key))
      #expect(block.event(row) == event)
      #expect(block.entry(row) == event.entry)
    }
    #expect(block.row(2, Key("none")) == nil && block.row(3, Key("pods/a/b")) == nil)
    #expect(block.firstIndex(from: ProjectionSchema.id(2, position: 1)) == 2)
    #expect(block.firstIndex(from: .max) == Self.events.count)
  }

  @Test func aWriterThatRepeatsIsWrittenOnce() {
    let one = Self.content([Self.event(1, user: String(repeating: "u", count: 500))])
    let two = Self.content([1, 3].map { Self.event($0, user: String(repeating: "u", count: 500)) })
    #expect(two.count < one.count + 100)
  }

  @Test func aFullBlockKeepsARevisionTogether() {
    var block = HistoryBlockBuilder()
    block.add(Self.event(5, value: Array(repeating: 1, count: HistoryBlockBuilder.fullBytes)))
    #expect(!block.isFull(before: 5) && block.isFull(before: 6))
    block.removeAll()
    #expect(!block.isFull(before: 6) && block.count == 0)
    block.add(Self.event(6))
    #expect(block.bytes == Self.content([Self.event(6)]))
  }

  @Test(arguments: [false, true]) func everyCutAndEveryFlippedBitIsAnError(compresses: Bool) throws
  {
    let content = Self.content(Array(Self.events.prefix(7)))
    let row = Self.sealed(content, compresses: compresses)
    #expect(try Self.open(row) == content)
    #expect(compresses ? row.count < content.count / 4 : row.count == content.count + 8)
    for count in 0..<row.count {
      #expect(throws: ProjectionError.self) { try Self.open(Array(row[..<count])) }
    }
    for place in row.indices {
      for bit in 0..<8 as Range<UInt8> {
        var flipped = row
        flipped[place] ^= 1 << bit
        #expect(throws: ProjectionError.self) { try Self.open(flipped) }
      }
    }
  }

  /// Behind a right checksum: whatever the bytes are, they give events in their order, or an error.
  @Test func changedContentIsReadOrRefused() throws {
    let content = Self.content(Self.events)
    func check(_ bytes: [UInt8]) {
      guard let block = try? HistoryBlock(bytes) else { return }
      let events = block.rows.map { block.event($0) }
      #expect(!events.isEmpty)
      #expect(zip(block.rows, block.rows.dropFirst()).allSatisfy { $0.id < $1.id })
    }
    var whole = 0
    for count in 0..<content.count {
      let cut = Array(content[..<count])
      check(cut)
      if let block = try? HistoryBlock(cut) {
        whole += 1
        #expect(block.rows.map { block.event($0) } == Array(Self.events.prefix(whole)))
      }
    }
    #expect(whole == Self.events.count - 1)
    var random = SplitMix64(seed: 3)
    for _ in 0..<20_000 {
      var bytes = content
      for _ in 0...random.next() % 3 {
        bytes[Int(random.next() % UInt64(bytes.count))] = UInt8(truncatingIfNeeded: random.next())
      }
      check(bytes)
    }
  }
}
