import JSONDocument
import KubernetesCore

/// A time before which a controller must not act.
///
/// Timestamps have microseconds and work queues have milliseconds. A remaining time that rounds
/// down reaches zero early, so the controller acts too soon or never looks again.
struct Deadline: Sendable, Hashable {
  let time: Timestamp

  init(_ time: Timestamp) { self.time = time }

  init(seconds: Int64, after start: Timestamp) { time = start.adding(seconds: seconds) }

  /// Returns the remaining time, rounded up; nil from the deadline on.
  ///
  /// The result is below 2^55, so callers can add to it.
  func remainingMilliseconds(at now: Timestamp) -> Int64? {
    guard now < time else { return nil }
    return Int64((Int128(time.microseconds) - Int128(now.microseconds) + 999) / 1_000)
  }

  /// Returns the time until the next ready pod becomes available; nil if none is waiting for that.
  static func millisecondsUntilAvailable(
    _ pods: some Sequence<JSONValue>, minReadySeconds: Int64, now: Timestamp
  ) -> Int64? {
    guard minReadySeconds > 0 else { return nil }
    return pods.compactMap { pod in
      CoreV1.Pod(pod).readySince.flatMap {
        Deadline(seconds: minReadySeconds, after: $0).remainingMilliseconds(at: now)
      }
    }.min()
  }
}
