import JSONDocument
import KubernetesCore

/// A probe's schedule and memory: results in, a verdict out. Pure.
struct ProbeState: Sendable, Hashable {
  enum Kind: String, Sendable, CaseIterable {
    case startup, liveness, readiness

    var title: String { rawValue.prefix(1).uppercased() + rawValue.dropFirst() }
  }

  let kind: Kind
  let containerID: String
  let initialDelaySeconds: Int64
  let periodSeconds: Int64
  let timeoutSeconds: Int
  let successThreshold: Int64
  let failureThreshold: Int64
  private(set) var hasPassed: Bool
  /// As many failures in a row as the threshold: the verdict is no.
  private(set) var hasFailed = false
  private var streak: Int64 = 0
  private var streakIsSuccess = true
  private(set) var nextAt: Timestamp

  /// - Parameter hadPassed: what is known of the container from an earlier run of the agent.
  init(
    kind: Kind, probe: JSONValue, containerID: String, startedAt: Timestamp, hadPassed: Bool = false
  ) {
    func number(_ key: String, _ fallback: Int64) -> Int64 {
      min(max(probe[key]?.intValue ?? fallback, 0), 1 << 31)
    }
    self.kind = kind
    self.containerID = containerID
    initialDelaySeconds = number("initialDelaySeconds", 0)
    periodSeconds = max(number("periodSeconds", 10), 1)
    timeoutSeconds = Int(max(number("timeoutSeconds", 1), 1))
    successThreshold = max(number("successThreshold", 1), 1)
    failureThreshold = max(number("failureThreshold", 3), 1)
    // A container is alive until proven otherwise; started and ready it must prove.
    hasPassed = kind == .liveness || hadPassed
    // Upstream's timer ticks once a period from just before the container's start, and skips the
    // ticks within the initial delay. A readiness probe's timer restarts, with a tick, just after.
    let delay = kind == .readiness ? initialDelaySeconds : initialDelaySeconds + 1
    nextAt = startedAt.adding(seconds: (delay + periodSeconds - 1) / periodSeconds * periodSeconds)
  }

  /// Drops the ticks up to `now`, during which the container could not be probed.
  mutating func skipTicks(through now: Timestamp) {
    guard nextAt <= now else { return }
    let missed = now.milliseconds(since: nextAt) / (periodSeconds * 1_000) + 1
    nextAt = nextAt.adding(seconds: missed * periodSeconds)
  }

  /// The container could not be asked, which says nothing about its state.
  mutating func postpone(at now: Timestamp) { nextAt = now.adding(seconds: periodSeconds) }

  /// Brings the next probe forward after the clock was set back.
  mutating func followClock(_ now: Timestamp) {
    nextAt = min(nextAt, now.adding(seconds: periodSeconds + initialDelaySeconds))
  }

  mutating func record(success: Bool, at now: Timestamp) {
    nextAt = now.adding(seconds: periodSeconds)
    streak = success == streakIsSuccess ? streak + 1 : 1
    streakIsSuccess = success
    if success, streak >= successThreshold {
      hasPassed = true
      hasFailed = false
    } else if !success, streak >= failureThreshold {
      hasPassed = false
      hasFailed = true
    }
  }
}
