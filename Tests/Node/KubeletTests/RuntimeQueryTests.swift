import Logging
import Synchronization
import Testing

@testable import Kubelet

@Suite struct RuntimeQueryTests {
  private final class Counter: Sendable {
    let count: Atomic<Int> = Atomic(0)

    func next() -> Int { count.add(1, ordering: .relaxed).newValue }
  }

  private struct Failure: Error {}

  private let logger: Logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

  @Test func aFailureKeepsTheLastResult() async {
    let calls = Counter()
    let query = RuntimeQuery("List", patience: .seconds(600), logger: logger) {
      let call = calls.next()
      if call == 2 { throw Failure() }
      return call
    }
    for (value, isCurrent) in [(1, true), (1, false), (3, true)] {
      let result = await query.latest()
      #expect(result.value == value && result.isCurrent == isCurrent)
    }
  }

  @Test func aSlowCallIsNeitherAwaitedNorRepeated() async {
    let (calls, release) = (Counter(), Signal())
    let query = RuntimeQuery("List", patience: .milliseconds(1), logger: logger) {
      let call = calls.next()
      if call == 1 { await release.wait() }
      return call
    }
    for _ in 0..<3 {
      let result = await query.latest()
      #expect(result.value == nil && !result.isCurrent)
    }
    release.set()
    while await query.latest().value == nil { await Task.yield() }
  }
}
