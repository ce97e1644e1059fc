import Testing

@testable import Supervision

@Suite struct ProgressDeadlineTests {
  /// The work grows until second `workEnds`, and then swings below its maximum.
  @Test(arguments: [
    (responseMilliseconds: 5, workEnds: 0, expiry: 180),
    (responseMilliseconds: 1_000, workEnds: 0, expiry: 360),
    (responseMilliseconds: 9_000, workEnds: 0, expiry: 1_800),
    (responseMilliseconds: 5, workEnds: 400, expiry: 580),
    (responseMilliseconds: 5, workEnds: 9_999, expiry: 1_800),
  ])
  func aWaitLastsWhileItIsSlowOrProgresses(
    test: (responseMilliseconds: Int, workEnds: Int, expiry: Int)
  ) {
    var deadline = ProgressDeadline(limit: .seconds(180))
    let expiry = (0...2_000).first { second in
      deadline.observe(responseTime: .milliseconds(test.responseMilliseconds))
      let work = second <= test.workEnds ? second : test.workEnds - second % 2
      return deadline.isExpired(at: .seconds(second), work: work)
    }
    #expect(expiry == test.expiry)
  }
}
