import Keyspace
import Testing

@testable import EventStore

/// What waits for the projection, and when that is too much.
@Suite struct ProjectionLoadTests {
  /// Entries that each put one value.
  private static func entries(_ count: Int, valueBytes: Int, keys: Int) -> [AppliedEntry] {
    var state = KeyspaceState()
    let value = [UInt8](repeating: 1, count: valueBytes)
    return (0..<count).map { number in
      let transaction = Transaction(
        mutations: [
          .put(key: Key("pods/default/\(number % keys)"), value: value, revisionOffset: nil)
        ], provenance: Provenance(user: "anna", verb: "update"), timeMilliseconds: 0)
      return AppliedEntry(
        index: UInt64(number + 1), term: 1, bytes: valueBytes + 100, transaction, to: &state)
    }
  }

  private static func load(_ entries: [AppliedEntry], times: Int) -> ProjectionLoad {
    var total = ProjectionLoad()
    for _ in 0..<times { total += ProjectionLoad(entries) }
    return total
  }

  @Test func onlyWhatWasReplacedCountsAsMemory() {
    let new = ProjectionLoad(Self.entries(100, valueBytes: 1_000, keys: 100))
    let replacing = ProjectionLoad(Self.entries(100, valueBytes: 1_000, keys: 10))
    #expect(replacing.bytes - new.bytes == 90 * 1_000)
    #expect(new.logBytes == 100 * 1_100)
    #expect(new.share() < 0)
  }

  /// Entries of 1,000, and the thousands of them at which the replica slows down and stops.
  @Test(arguments: [
    (valueBytes: 10, keys: 1_000, slow: 128, full: 192),
    (valueBytes: 5_000, keys: 1_000, slow: 40, full: 60),
    (valueBytes: 5_000, keys: 1, slow: 13, full: 19),
  ])
  func eachBoundHolds(valueBytes: Int, keys: Int, slow: Int, full: Int) {
    let thousand = Self.entries(1_000, valueBytes: valueBytes, keys: keys)
    #expect(Self.load(thousand, times: slow - 1).share() < 0)
    #expect((0..<1).contains(Self.load(thousand, times: slow).share()))
    #expect((0..<1).contains(Self.load(thousand, times: full - 1).share()))
    #expect(Self.load(thousand, times: full).share() >= 1)
  }

  @Test func whatWasWrittenCountsNoMore() {
    let load = ProjectionLoad(Self.entries(50, valueBytes: 500, keys: 5))
    var total = load
    total += load
    total -= load
    #expect(total == load)
    total -= load
    #expect(total == ProjectionLoad())
  }
}
