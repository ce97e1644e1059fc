import Synchronization
import Testing

@testable import ContainerRuntime

struct CallLimiterTests {
  private final class Counter: Sendable {
    let count: Mutex<(now: Int, most: Int)> = Mutex((0, 0))
  }

  @Test func noMoreCallsRunThanThereAreSeats() async {
    let limiter = CallLimiter(seats: 3, lease: .seconds(3_600))
    let counter = Counter()
    await withDiscardingTaskGroup { group in
      for _ in 0..<200 {
        group.addTask {
          let seat = await limiter.seat()
          counter.count.withLock { $0 = ($0.now + 1, max($0.most, $0.now + 1)) }
          for _ in 0..<5 { await Task.yield() }
          counter.count.withLock { $0.now -= 1 }
          seat.cancel()
        }
      }
    }
    #expect((1...3).contains(counter.count.withLock { $0.most }))
  }

  @Test func aHungCallLosesItsSeat() async {
    let limiter = CallLimiter(seats: 1, lease: .milliseconds(10))
    let hung = await limiter.seat()
    await limiter.seat().cancel()
    #expect(!hung.isCancelled)
  }
}
