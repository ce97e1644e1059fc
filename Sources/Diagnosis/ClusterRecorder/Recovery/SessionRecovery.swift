import KubernetesCore

/// Decides when a session has lost its source, and what follows. Pure; times are Unix milliseconds.
struct SessionRecovery: Sendable {
  /// A wait that makes the times of the next events wrong, if it lasts too long.
  enum Delay: Sendable {
    case timer
    case probe
    /// A connection that was dropped in silence has been dead for an unknown time.
    case probeAfterLostWatch

    /// Returns the cause of an interruption; nil if the session continues.
    func interruption(since start: UInt64, now: UInt64) -> String? {
      let (limit, cause): (UInt64, String) =
        switch self {
        case .timer: (5_000, "the recorder was suspended, or its clock jumped")
        case .probe: (10_000, "the API server did not respond in time")
        case .probeAfterLostWatch: (5_000, "the connection to the API server was lost")
        }
      return now > start + limit ? cause : nil
    }
  }

  enum Decision: Sendable, Equatable {
    case exit
    case retry(afterMilliseconds: Int64, reports: Bool)
  }

  /// The cause of the gap that the next session closes.
  private(set) var gapCause: String = "the recorder was not running"
  private var isFollowing: Bool = false
  private var reported: String?
  private var backoff: Backoff = Backoff(initialMilliseconds: 250, maximumMilliseconds: 5_000)

  mutating func synchronized() {
    (isFollowing, reported) = (true, nil)
    backoff.reset()
  }

  /// - Parameter hasHistory: False before the first list, when the kubeconfig is likely wrong.
  mutating func failed(_ cause: String, hasHistory: Bool, jitter: Double) -> Decision {
    guard hasHistory else { return .exit }
    if exchange(&isFollowing, with: false) { gapCause = cause }
    return .retry(
      afterMilliseconds: backoff.next(jitter: jitter),
      reports: exchange(&reported, with: cause) != cause)
  }
}
