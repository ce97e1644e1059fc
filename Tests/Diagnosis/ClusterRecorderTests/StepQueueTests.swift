import Keyspace
import LogHistory
import Testing

@testable import FindingAlerts

struct StepQueueTests {
  private static func write(
    _ revision: Revision, to name: String, at time: UInt64 = 0, bytes: Int = 1
  ) -> LoggedEvent {
    LoggedEvent(
      revision: revision, kind: .put, key: Key("pods/a/\(name)"),
      value: [UInt8](repeating: 32, count: bytes), previousRevision: 0,
      provenance: Provenance(user: "alice", verb: "update"),
      timeMilliseconds: time)
  }

  private static func steps(of pages: [[LoggedEvent]], through end: Revision) -> [StepQueue.Step] {
    var queue = StepQueue()
    for page in pages { queue.add(page, through: page.last?.revision ?? queue.through) }
    queue.add([], through: end)
    queue.flush()
    return Array(AnyIterator { queue.next() })
  }

  @Test(arguments: [1, 7, 250, 1_200])
  func aStepLastsFiveSecondsAtEveryPageSize(size: Int) {
    let writes = (1...1_200).map { Self.write($0, to: "p\($0)", at: $0 * 10) }
    let pages = stride(from: 0, to: writes.count, by: size).map {
      Array(writes.dropFirst($0).prefix(size))
    }
    let steps = Self.steps(of: pages, through: 1_205)
    #expect(steps.map(\.through) == [500, 1_000, 1_205])
    #expect(steps.flatMap(\.writes) == writes)
  }

  @Test func aFullStepEndsWithItsTransaction() {
    let half = StepQueue.stepBytes / 2
    let writes = zip([1, 2, 2, 3], ["a", "b", "c", "d"]).map { Self.write($0, to: $1, bytes: half) }
    #expect(Self.steps(of: [writes], through: 3).map(\.writes.count) == [3, 1])
  }

  @Test func revisionsWithoutWritesAreAnEmptyStep() {
    let steps = Self.steps(of: [], through: 40)
    #expect(steps.map(\.through) == [40] && steps.flatMap(\.writes).isEmpty)
  }
}
