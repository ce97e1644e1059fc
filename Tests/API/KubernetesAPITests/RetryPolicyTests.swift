import KubernetesCore
import Testing

@Suite struct RetryPolicyTests {
  private func pauses(
    _ failures: [RetryPolicy.Failure], jitter: Double = 1, limit: Int64 = 30_000
  ) -> [Int64] {
    var policy = RetryPolicy(overloadLimitMilliseconds: limit)
    return failures.map { policy.next(after: $0, jitter: jitter) }
  }

  @Test func anOverloadBacksOffFurtherThanALostConnection() {
    #expect(pauses(Array(repeating: .unreachable, count: 9)).suffix(3) == [3_200, 5_000, 5_000])
    let overloads = [RetryPolicy.Failure](repeating: .overloaded(), count: 100)
    #expect(pauses(overloads).prefix(7) == [800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000])
    #expect(pauses(overloads, jitter: 0).last == 15_000)
    #expect(pauses(overloads, limit: 0).allSatisfy { $0 == 0 })
    // A failover during an overload is as prompt as any.
    #expect(pauses(overloads + [.unreachable]).last == 50)
  }

  @Test func retryAfterIsALowerBoundUpToTheLimit() {
    #expect(pauses([.overloaded(retryAfterSeconds: 4)], jitter: 0) == [4_000])
    #expect(pauses([.overloaded(retryAfterSeconds: 4)]) == [6_000])
    #expect(pauses([.overloaded(retryAfterSeconds: .max)], jitter: 0) == [30_000])
  }

  @Test func aSuccessResetsBothBackoffs() {
    var policy = RetryPolicy()
    for failure in [RetryPolicy.Failure.unreachable, .overloaded()] {
      let first = policy.next(after: failure, jitter: 1)
      policy.reset()
      #expect(policy.next(after: failure, jitter: 1) == first)
    }
  }

  @Test(
    arguments: [
      (429, "TooManyRequests", 8, .overloaded(retryAfterSeconds: 8)),
      (504, "Timeout", 0, .overloaded()), (503, "Timeout", 0, .overloaded()),
      (504, "Timeout", 1, .unreachable), (503, "ServiceUnavailable", 1, .unreachable),
    ] as [(Int, String, Int, RetryPolicy.Failure)])
  func errorsAreClassified(code: Int, reason: String, seconds: Int, failure: RetryPolicy.Failure) {
    let status = APIStatus(code: code, reason: reason, message: "", retryAfterSeconds: seconds)
    #expect(RetryPolicy.Failure(status) == failure)
  }
}
