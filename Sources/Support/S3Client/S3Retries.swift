import Synchronization

/// The schedule on which a transient failure of a request is retried.
public final class S3Retries: Sendable {
  /// Three attempts, for a caller that repeats its whole operation.
  public static let brief: S3Retries = S3Retries(patience: .zero) { _ in }

  private static let briefAttempts: Int = 3
  private static let reportInterval: Duration = .seconds(5)

  private let patience: Duration
  private let report: @Sendable (String) -> Void
  private let state: Mutex<(hasResponded: Bool, reported: ContinuousClock.Instant?)> = Mutex(
    (false, nil))

  /// - Parameters:
  ///   - patience: The time for which one request is retried. An endpoint that has never responded
  ///     is probably wrong, and gets only three attempts.
  ///   - report: Receives a line for the user while a request waits.
  public init(patience: Duration, report: @escaping @Sendable (String) -> Void) {
    self.patience = patience
    self.report = report
  }

  func recordResponse() { state.withLock { $0.hasResponded = true } }

  /// Returns the delay after a failed attempt, counted from 1; nil if the request fails.
  func delay(after error: S3Error, attempt: Int, elapsed: Duration) -> Duration? {
    if error.isResponse { recordResponse() }
    guard error.isTransient else { return nil }
    let delay: Duration = .milliseconds(100 << min(attempt, 7))
    if attempt < Self.briefAttempts { return delay }
    guard elapsed < patience, state.withLock({ $0.hasResponded }) else { return nil }
    let isDue = state.withLock { state in
      guard state.reported.map({ .now - $0 >= Self.reportInterval }) ?? true else { return false }
      state.reported = .now
      return true
    }
    if isDue {
      report("Retrying for another \((patience - elapsed).components.seconds) s: \(error)")
    }
    // Concurrent requests must not return together.
    return delay * Double.random(in: 0.5...1)
  }
}
