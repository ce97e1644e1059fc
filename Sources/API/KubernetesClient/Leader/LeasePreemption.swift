import AdaptiveTimeout

/// Decides when a standby takes the Lease from a holder that is alive but much slower.
///
/// A slow holder publishes about three times the duration of its writes. The standby compares that
/// with a write of its own, the probe, at most once per renewal. Pure; times are nanoseconds.
struct LeasePreemption: Sendable {
  enum Step: Sendable, Hashable {
    case wait
    case probe
    case preempt
  }

  /// The factor by which a probe must beat the holder's writes.
  private static let advantage: Int64 = 4
  /// The number of renewals without a probe after one that was too slow.
  private static let backoffRenewals: Int = 10
  /// The time after a preemption at which `requiredWins` returns to its minimum.
  private static let memory: Int64 = 3_600 * 1_000_000_000

  /// The number of consecutive fast probes that justify a preemption. It doubles with each one,
  /// because the component's own load may be what slows each holder down.
  private var requiredWins: AdaptiveTimeout = AdaptiveTimeout(minimum: 5, maximum: 640)
  private var preemptedAt: Int64 = 0
  private var last: LeaseRecord?
  private var wins: Int = 0
  private var skips: Int = 0

  /// Decides on another holder's unexpired Lease.
  ///
  /// - Parameter shortestSeconds: The duration that a healthy holder publishes.
  mutating func read(_ record: LeaseRecord, shortestSeconds: Int64, now: Int64) -> Step {
    defer { last = record }
    if now - preemptedAt > Self.memory { requiredWins.reset() }
    guard let last, last.holder == record.holder, last.acquireTime == record.acquireTime,
      record.isFenced, record.leaseDurationSeconds > shortestSeconds
    else {
      (wins, skips) = (0, 0)
      return .wait
    }
    if wins >= requiredWins.value { return .preempt }
    guard record.renewTime != last.renewTime else { return .wait }
    guard skips > 0 else { return .probe }
    skips -= 1
    return .wait
  }

  /// Records the duration of a probe; nil if it failed.
  mutating func probed(milliseconds: Int64?) {
    let published = last?.leaseDurationSeconds ?? 0
    if let milliseconds, 3 * Self.advantage * milliseconds / 1_000 < published {
      wins += 1
    } else {
      (wins, skips) = (0, Self.backoffRenewals)
    }
  }

  /// Records that this process acquired the Lease, for whichever reason.
  mutating func acquired(now: Int64) {
    if wins >= requiredWins.value {
      requiredWins.expire()
      preemptedAt = now
    }
    (last, wins, skips) = (nil, 0, 0)
  }
}
