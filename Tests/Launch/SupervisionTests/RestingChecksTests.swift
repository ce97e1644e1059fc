import Synchronization
import Testing

@testable import Supervision

@Suite(.timeLimit(.minutes(1))) struct RestingChecksTests {
  private final class Duty: Sendable {
    let isResting: Atomic<Bool> = Atomic(true)
  }

  @Test func aRestLastsUntilTheDutyChanges() async {
    let duty = Duty()
    let (reviews, reviewed) = AsyncStream.makeStream(
      of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let checks = RestingChecks { _ in
      let isResting = duty.isResting.load(ordering: .sequentiallyConsistent)
      reviewed.yield()
      return isResting
    }
    let rest = Task {
      await checks.wait(1)
      return duty.isResting.load(ordering: .sequentiallyConsistent)
    }
    for await _ in reviews { break }
    checks.review()
    duty.isResting.store(false, ordering: .sequentiallyConsistent)
    checks.review()
    #expect(await rest.value == false)
  }

  @Test(arguments: [(0, 3_000), (1_000, 2_000), (61_000, 2_000)] as [(Int64, Int64)])
  func theFirstCheckAfterARestKeepsTheHostsPhase(elapsed: Int64, pause: Int64) {
    #expect(PollingPace(hosts: 3_000).rest.remainder(after: elapsed).milliseconds == pause)
  }
}
