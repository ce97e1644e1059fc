import HostEnrollment

/// Decides whether a host repeats a request that a server could not serve. Pure.
struct EnrollmentRetry: Sendable {
  enum Step: Sendable, Hashable {
    case retry
    case retryAfterPause
    case giveUp
  }

  /// The time for which failures without progress are retried.
  private let budget: Duration
  private var deadline: Duration
  private var attempts: Int = 0
  private var hasFollowedLateRedirect: Bool = false

  init(budget: Duration) { (self.budget, deadline) = (budget, budget) }

  /// - Parameters:
  ///   - servers: The number of known servers. Each is tried, whatever the budget.
  ///   - elapsed: The time since the first attempt began.
  mutating func next(after error: EnrollmentError, servers: Int, elapsed: Duration) -> Step {
    attempts += 1
    if error.isInProgress == true { deadline = elapsed + budget }
    guard attempts > servers else { return .retry }
    guard error.code == 503 else { return .giveUp }
    if elapsed < deadline { return .retryAfterPause }
    // A slow attempt may have used up the budget, and only the leader can tell its outcome.
    guard error.leader != nil, !exchange(&hasFollowedLateRedirect, with: true) else {
      return .giveUp
    }
    return .retry
  }
}
