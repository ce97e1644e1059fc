import KubernetesCore
import Testing

@Suite struct BackoffTests {
  private struct Failure: Error {}

  @Test(arguments: [(0, 50), (1, 50), (2, 100), (3, 200), (4, 300), (.max, 300)] as [(Int, Int64)])
  func theDelayDoublesUpToItsMaximum(failures: Int, expected: Int64) {
    let backoff = Backoff(initialMilliseconds: 50, maximumMilliseconds: 300)
    #expect(backoff.milliseconds(afterFailures: failures) == expected)
  }

  @Test func failuresCountUntilAReset() {
    var backoff = Backoff(initialMilliseconds: 50, maximumMilliseconds: 300)
    #expect((0..<5).map { _ in backoff.next() } == [50, 100, 200, 300, 300])
    backoff.reset()
    #expect(backoff.next(jitter: 0) == 25)
  }

  @Test func aRetryEndsWithTheFirstSuccess() async {
    var failures = 0
    let result = await Backoff(initialMilliseconds: 1, maximumMilliseconds: 2).retry {
      if failures < 3 { throw Failure() }
      return failures
    } onFailure: { _ in
      failures += 1
    }
    #expect(result == 3)
  }

  @Test func cancellationEndsARetry() async {
    let task = Task<Int?, Never> {
      await Backoff(initialMilliseconds: 600_000, maximumMilliseconds: 600_000).retry {
        () async throws -> Int in
        throw Failure()
      } onFailure: { _ in
        withUnsafeCurrentTask { $0?.cancel() }
      }
    }
    #expect(await task.value == nil)
  }
}
