import HostEnrollment
import Testing

@testable import HostAgent

@Suite struct EnrollmentRetryTests {
  private let down: EnrollmentError = EnrollmentError(503, "no quorum")

  /// Returns the steps of a client of one server, after errors at these seconds.
  private func steps(budget: Int = 30, _ errors: [(Int, EnrollmentError)]) -> [EnrollmentRetry.Step]
  {
    var retry = EnrollmentRetry(budget: .seconds(budget))
    return errors.map { retry.next(after: $1, servers: 1, elapsed: .seconds($0)) }
  }

  @Test func failuresAreRetriedWithinTheBudget() {
    #expect(steps([(0, down), (29, down), (30, down)]) == [.retry, .retryAfterPause, .giveUp])
    let foreign = EnrollmentError(EnrollmentError.misdirected, "another cluster")
    #expect(steps([(0, foreign), (1, foreign)]) == [.retry, .giveUp])
  }

  @Test func progressRestartsTheBudget() {
    let busy = EnrollmentError.inProgress("another host is joining")
    #expect(
      steps([(0, busy), (100, busy), (129, down), (130, down)])
        == [.retry, .retryAfterPause, .retryAfterPause, .giveUp])
    #expect(steps(budget: 0, [(0, busy), (1, busy)]) == [.retry, .giveUp])
  }

  @Test func oneRedirectIsFollowedAfterTheBudget() {
    let redirect = EnrollmentError(503, "not the leader", leader: "192.0.2.1:6443")
    #expect(steps([(60, down), (61, redirect), (62, redirect)]) == [.retry, .retry, .giveUp])
  }
}
