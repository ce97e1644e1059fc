import ClusterChecks
import Synchronization

/// Observes the cluster and repeats the verification until the rules reach a verdict.
struct TrialWatch {
  struct Result {
    /// The reason why it did not pass; nil if it did.
    var failure: String?
    /// The findings or the output behind `failure`.
    var details: [String] = []
    /// The faults within the change's reach that were there before it.
    var earlier: [Finding] = []
    /// The failed runs of the verification that did not count, as in "2 of 9 runs".
    var failedRuns: String?
  }

  /// The runs that the rules have not seen. A run takes longer than a look.
  private final class Runs: Sendable {
    let finished: Mutex<[Swift.Result<Verification.Run, any Error>]> = Mutex([])
  }

  private static let lookInterval: Duration = .milliseconds(500)
  private static let runPause: Duration = .seconds(2)
  /// The longest time without a line of progress.
  private static let reminderMilliseconds: Int64 = 30_000
  private static let shownFindings: Int = 10

  let history: TrialHistory
  let verification: (command: Verification, limit: Duration)?
  let timeout: Duration
  let say: @Sendable (String) -> Void

  func run(_ observer: inout HarmObserver, goal: WatchRules.Goal) async throws -> Result {
    let runs = Runs()
    let verifier = Task { [verification] in
      guard let (command, limit) = verification else { return }
      do {
        while true {
          let run = try await command.run(limit: limit)
          runs.finished.withLock { $0 = $0.suffix(1_000) + [.success(run)] }
          try await Task.sleep(for: Self.runPause)
        }
      } catch {
        runs.finished.withLock { $0.append(.failure(error)) }
      }
    }
    let result: Swift.Result<Result, any Error>
    do { result = .success(try await follow(&observer, goal: goal, runs)) } catch {
      result = .failure(error)
    }
    verifier.cancel()
    await verifier.value
    return try result.get()
  }

  private func follow(_ observer: inout HarmObserver, goal: WatchRules.Goal, _ runs: Runs)
    async throws -> Result
  {
    var origin = ContinuousClock.now
    func elapsed(_ instant: ContinuousClock.Instant = .now) -> Int64 {
      Int64((instant - origin) / .milliseconds(1))
    }
    var rules = WatchRules(
      goal: goal, timeout: Int64(timeout / .milliseconds(1)), verifies: verification != nil)
    var (shown, shownAt, lastRun): (String, Int64, Verification.Run?) = ("", 0, nil)
    var (lastFailure, failures, passes): (Verification.Run?, Int, Int) = (nil, 0, 0)
    while true {
      let (began, time) = (ContinuousClock.now, elapsed())
      var attempts = 0
      let seen = try await history.read { source in
        attempts += 1
        return try await observer.observe(source, at: time)
      }
      var finished = runs.finished.withLock { exchange(&$0, with: []) }
      if attempts > 1 {
        // Time in which the cluster was unavailable shows nothing about the change.
        (origin, finished) = (origin + (.now - began), [])
      }
      for line in seen.dismissed { say(line) }
      rules.observe(
        isRolling: !seen.inProgress.isEmpty, hasFaults: !seen.suspected.isEmpty,
        isInterrupted: seen.isInterrupted, at: time)
      for run in try finished.map({ try $0.get() }) {
        rules.record(runFrom: min(time, elapsed(run.start)), passed: run.failure == nil)
        (lastRun, lastFailure) = (run, run.failure == nil ? lastFailure : run)
        if run.failure == nil { passes += 1 } else { failures += 1 }
      }
      if case .hold = goal, !seen.harms.isEmpty {
        return Result(failure: "the change does harm", details: Self.lines(of: seen.harms))
      }
      let failedRuns = failures == 0 ? nil : "\(failures) of \(failures + passes) runs"
      switch rules.verdict(at: time) {
      case .passed: return Result(earlier: seen.earlier, failedRuns: failedRuns)
      case .verificationFailed:
        let share = passes == 0 ? "" : failedRuns.map { " (\($0) failed)" } ?? ""
        return Result(
          failure: "the verification \(lastFailure?.failure ?? "failed")\(share)",
          details: lastFailure?.output ?? [])
      case .timedOut:
        return Result(
          failure: seen.inProgress.isEmpty
            ? "faults have lasted for \(time / 1_000) s"
            : "rollouts have not ended within \(timeout.components.seconds) s (--timeout)",
          details: seen.inProgress.map(Self.text) + Self.lines(of: seen.suspected))
      case nil: break
      }
      let status = Self.status(seen, failure: lastRun?.failure)
      if status != shown && time - shownAt >= 2_000 || shown.isEmpty
        || time - shownAt >= Self.reminderMilliseconds
      {
        say("  \(time / 1_000) s: \(status)")
        (shown, shownAt) = (status, time)
      }
      try await Task.sleep(for: max(Self.lookInterval, min(.now - began, .seconds(5))))
    }
  }

  private static func status(_ seen: HarmObserver.Observation, failure: String?) -> String {
    func first(_ texts: [String]) -> String? {
      texts.first.map { $0 + (texts.count > 1 ? " (and \(texts.count - 1) more)" : "") }
    }
    let parts = [
      first(seen.inProgress.map(text)), first(lines(of: seen.suspected.prefix(2), limit: 2)),
      failure.map { "the verification \($0)" },
    ].compactMap(\.self)
    return parts.isEmpty ? "no rollout is in progress, and no fault" : parts.joined(separator: "; ")
  }

  private static func text(of workload: WorkloadProgress) -> String {
    workload.isJob
      ? "\(workload.subject) runs"
      : "\(workload.subject) rolls out, with \(workload.ready) of "
        + "\(counted(workload.desired, "pod")) ready"
  }

  static func lines(of findings: some Collection<Finding>, limit: Int = shownFindings) -> [String] {
    findings.prefix(limit).map { "\($0.subject): \($0.message) (\($0.kind.rawValue))" }
      + (findings.count > limit ? ["and \(findings.count - limit) more"] : [])
  }
}
