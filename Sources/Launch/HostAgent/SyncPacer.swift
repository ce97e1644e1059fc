import KubernetesCore
import Supervision

/// Spaces a host's syncs. Pure.
struct SyncPacer: Sendable {
  private static let intervalMilliseconds: Int = 2_000
  /// The interval of the first attempts, while the host's own server starts.
  private static let startupIntervalMilliseconds: Int = 250

  private var startupAttempts: Int = 40
  private var retry: RetryPolicy = RetryPolicy()

  /// Whether a failure is still expected, and not worth a line in the log.
  var isStarting: Bool { startupAttempts > 0 }

  /// Returns the pause before the next sync.
  ///
  /// - Parameters:
  ///   - failure: Nil if the sync succeeded or was needless.
  ///   - jitter: From 0 to 1.
  mutating func pause(after failure: RetryPolicy.Failure?, pace: PollingPace, jitter: Double)
    -> PollingPause
  {
    startupAttempts = failure == nil ? 0 : max(0, startupAttempts - 1)
    var pause =
      isStarting
      ? pace.pause(every: Self.startupIntervalMilliseconds, isAligned: false)
      : pace.pause(every: Self.intervalMilliseconds)
    pause.milliseconds += pace.backoff(&retry, after: failure, jitter: jitter)
    return pause
  }
}
