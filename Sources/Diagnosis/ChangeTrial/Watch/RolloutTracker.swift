import ClusterChecks
import JSONDocument

/// One workload before a change and now.
struct Rollout: Sendable {
  /// Nil if it did not exist, or wanted no pods.
  var before: WorkloadProgress?
  var now: WorkloadProgress
  /// Whether the change wrote it or one of its pods.
  var isTouched: Bool

  var isChanged: Bool { isTouched || before?.template != now.template }
  var hadReadyPods: Bool { before?.ready ?? 0 > 0 }
}

/// Follows the rollouts that a change starts, and the gaps that they leave in serving. Pure.
///
/// The checks give a starting pod five minutes. Where its predecessors show what is usual, and
/// clients wait for it, that is too long. Times are in milliseconds.
struct RolloutTracker: Sendable {
  private struct Entry: Sendable {
    /// The template with which it was last complete.
    var completed: JSONValue?
    /// The time at which each pod was first seen warming up.
    var warmingSince: [String: Int64] = [:]
    var gapStart: Int64?
    /// The time until which its last gap explains the failures of others.
    var excuseEnd: Int64 = .min
    var hadReadyPods: Bool = false
  }

  /// The least time that a pod gets to become ready, and that callers get to recover from a gap.
  static let grace: Int64 = 30_000
  private static let warmUpFactor: Int64 = 3
  /// Multiplies a new pod's time while other pods serve.
  private static let servingFactor: Int64 = 4

  /// The workloads whose rollouts have not ended, sorted.
  private(set) var inProgress: [WorkloadProgress] = []
  /// The Jobs that have failed, and the workloads whose pods take too long or keep crashing.
  private(set) var failures: [Finding] = []
  /// The workloads that have had a gap so recently that their callers may still fail.
  private(set) var gaps: Set<Subject> = []
  /// Whether one of those served before the change.
  private(set) var interruptsService: Bool = false
  private var entries: [Subject: Entry] = [:]
  private var crashes: CrashTally = CrashTally()

  mutating func observe(_ rollouts: [Rollout], at time: Int64) {
    inProgress = []
    failures = rollouts.filter { $0.before?.failure == nil }.compactMap { rollout in
      rollout.now.failure.map {
        Finding(.harm, .jobFailed, rollout.now.subject, "has failed: \($0)")
      }
    }
    for rollout in rollouts.filter(\.isChanged).sorted(by: { $0.now.subject < $1.now.subject }) {
      var entry = entries[rollout.now.subject] ?? Entry(hadReadyPods: rollout.hadReadyPods)
      observe(rollout, &entry, at: time)
      entries[rollout.now.subject] = entry
    }
    let recent = entries.filter { $0.value.excuseEnd > time }
    (gaps, interruptsService) = (Set(recent.keys), recent.values.contains(where: \.hadReadyPods))
    crashes.observe(rollouts, gaps: gaps)
    let present = Set(rollouts.map(\.now.subject))
    failures += crashes.failures.filter { present.contains($0.subject) }
    failures.sort(by: Finding.isOrdered)
  }

  private mutating func observe(_ rollout: Rollout, _ entry: inout Entry, at time: Int64) {
    let (before, now) = (rollout.before, rollout.now)
    if now.isComplete { entry.completed = now.template }
    entry.warmingSince = Dictionary(
      uniqueKeysWithValues: now.warmingUp.map { ($0, entry.warmingSince[$0] ?? time) })
    guard entry.completed != now.template else {
      entry.gapStart = nil
      return
    }
    let waited = time - (entry.warmingSince.values.min() ?? time)
    let usual = max(Self.grace, Self.warmUpFactor * 1_000 * (before?.warmUpSeconds ?? 0))
    let limit = usual * (now.ready == 0 ? 1 : Self.servingFactor) + 1_000 * now.declaredSeconds
    let wasComplete = before?.isComplete != false
    if waited > limit, rollout.hadReadyPods, wasComplete || now.ready == 0 {
      var finding = Finding(
        .harm, .podsNotReady, now.subject,
        "a new pod is not ready after \(waited / 1_000) s, and the former ones took "
          + "\(before?.warmUpSeconds ?? 0) s; declare a longer start with a startupProbe")
      finding.isDown = now.ready == 0
      failures.append(finding)
    }
    // A workload that lacked pods before may never be complete.
    let isStarting = now.isPreparing || !now.warmingUp.isEmpty && waited <= limit
    if wasComplete || isStarting && before?.template != now.template { inProgress.append(now) }
    guard now.ready == 0, !now.isJob, wasComplete || rollout.hadReadyPods else {
      entry.gapStart = nil
      return
    }
    if now.hasFailingPod {
      (entry.gapStart, entry.excuseEnd) = (nil, .min)
    } else {
      // The back-off of a crashing caller grows with the length of the gap.
      let start = entry.gapStart ?? time
      (entry.gapStart, entry.excuseEnd) = (start, time + max(Self.grace, time - start))
    }
  }

  /// Whether a finding may follow from another workload's gap.
  static func isExcused(_ finding: Finding, by gaps: Set<Subject>) -> Bool {
    (finding.isSymptom || finding.kind.has(.expectedDuringStartup))
      && gaps.contains { $0 != finding.subject }
  }
}
