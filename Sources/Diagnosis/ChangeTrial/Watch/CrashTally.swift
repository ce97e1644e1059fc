import ClusterChecks

/// Counts the crashes of pods that had been ready. Pure.
///
/// A pod that crashes after a while is ready again before its fault has lasted long enough.
struct CrashTally: Sendable {
  private struct Entry: Sendable {
    var wereReady: Set<String> = []
    var seen: Set<WorkloadProgress.Crash> = []
    var count: Int = 0
  }

  private static let tolerated: Int = 1

  private var entries: [Subject: Entry] = [:]

  var failures: [Finding] {
    entries.filter { $0.value.count > Self.tolerated }.map { subject, entry in
      Finding(.harm, .podsNotReady, subject, "ready pods have crashed \(entry.count) times")
    }
  }

  /// - Parameter gaps: The workloads whose absence may crash others.
  mutating func observe(_ rollouts: [Rollout], gaps: Set<Subject>) {
    for rollout in rollouts where rollout.before?.crashes.isEmpty != false {
      let now = rollout.now
      var entry = entries[now.subject] ?? Entry()
      if gaps.isSubset(of: [now.subject]) {
        entry.count += now.crashes.subtracting(entry.seen).count {
          entry.wereReady.contains($0.pod)
        }
      }
      entry.wereReady.formUnion(now.readyPods)
      entry.seen.formUnion(now.crashes)
      entries[now.subject] = entry
    }
  }
}
