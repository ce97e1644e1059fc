/// Decides when a watch ends, from the calm of the cluster and the runs of the verification. Pure.
///
/// Times are in milliseconds since the watch began.
struct WatchRules: Sendable {
  enum Goal: Sendable, Equatable {
    /// The change must stay harmless for this long after its rollouts.
    case hold(Int64)
    /// The faults must end within this time after the rollouts.
    case recover(Int64)
  }

  enum Verdict: Sendable, Equatable {
    case passed, verificationFailed, timedOut
  }

  /// The time that endpoints and proxies get to follow the pods.
  static let quiet: Int64 = 5_000
  /// The time for which the verification must fail while pods are being replaced.
  static let failurePatience: Int64 = 10_000

  let goal: Goal
  let timeout: Int64
  let verifies: Bool
  /// The time since which no rollout is in progress.
  private(set) var endedAt: Int64?
  /// The time since which, in addition, nothing that the change reaches has a fault.
  private var calmSince: Int64?
  private var excusedAt: Int64 = 0
  /// The starts of the first and the last of the failed runs since the last that passed.
  private var failing: ClosedRange<Int64>?
  /// The runs that began in a calm cluster, and the indices of the last two that failed.
  private var calmRuns: Int = 0
  private var recentFailures: [Int] = []
  private var calmFailures: Int = 0
  private var lastPass: Int64?

  init(goal: Goal, timeout: Int64, verifies: Bool) {
    (self.goal, self.timeout, self.verifies) = (goal, timeout, verifies)
  }

  /// - Parameter isInterrupted: Whether a rollout leaves, or has just left, a gap in serving.
  mutating func observe(isRolling: Bool, hasFaults: Bool, isInterrupted: Bool, at time: Int64) {
    endedAt = isRolling ? nil : endedAt ?? time
    calmSince = isRolling || hasFaults ? nil : calmSince ?? time
    if isInterrupted { excusedAt = time }
  }

  mutating func record(runFrom start: Int64, passed: Bool) {
    let isCalm = calmSince.map { start >= $0 + Self.quiet } ?? false
    if isCalm { calmRuns += 1 }
    guard !passed else {
      (lastPass, failing) = (start, nil)
      return
    }
    failing = (failing?.lowerBound ?? start)...start
    guard isCalm else { return }
    (calmFailures, recentFailures) = (calmFailures + 1, recentFailures.suffix(1) + [calmRuns])
  }

  func verdict(at time: Int64) -> Verdict? {
    let settled = calmSince.map { $0 + Self.quiet }
    switch goal {
    case .hold(let duration): return verdict(at: time, holding: duration, settled: settled)
    case .recover(let patience):
      if let settled, hasPassed(since: settled, at: time) { return .passed }
      guard let endedAt else { return time >= timeout ? .timedOut : nil }
      guard time >= endedAt + Self.quiet + patience else { return nil }
      guard let calmSince else { return .timedOut }
      return failing.map { $0.upperBound >= calmSince + Self.quiet } == true
        ? .verificationFailed : nil
    }
  }

  private func verdict(at time: Int64, holding duration: Int64, settled: Int64?) -> Verdict? {
    // A failover of the API fails a single run, and a long watch can see several.
    let isRepeated = recentFailures.count == 2 && recentFailures[1] - recentFailures[0] <= 2
    if isRepeated || calmFailures >= 3 && 5 * calmFailures >= calmRuns {
      return .verificationFailed
    }
    if let failing, failing.upperBound - max(failing.lowerBound, excusedAt) >= Self.failurePatience
    {
      return .verificationFailed
    }
    guard let endedAt else { return time >= timeout ? .timedOut : nil }
    // A fault that never lasts long enough to count must not prolong the watch forever.
    let end = max(endedAt + duration, min(settled ?? .max, endedAt + timeout))
    return hasPassed(since: end, at: time) ? .passed : nil
  }

  private func hasPassed(since start: Int64, at time: Int64) -> Bool {
    verifies ? failing == nil && lastPass.map { $0 >= start } == true : time >= start
  }
}
