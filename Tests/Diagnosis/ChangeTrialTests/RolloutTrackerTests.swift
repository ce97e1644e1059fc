import JSONDocument
import Testing

@testable import ChangeTrial
@testable import ClusterChecks

struct RolloutTrackerTests {
  private static let db: Subject = Subject(
    resource: "statefulsets.apps", namespace: "a", name: "db")
  private static let api: Subject = Subject(
    resource: "deployments.apps", namespace: "a", name: "api")

  private func workload(
    _ template: String, ready: Int64, _ edit: (inout WorkloadProgress) -> Void = { _ in }
  ) -> WorkloadProgress {
    var progress = WorkloadProgress(Self.db)
    (progress.template, progress.ready) = (.string(template), ready)
    (progress.isComplete, progress.warmingUp) = (template == "old", template == "old" ? [] : ["p"])
    edit(&progress)
    return progress
  }

  /// Returns the first second with a failure.
  private func failure(from before: WorkloadProgress?, to now: WorkloadProgress) -> Int64? {
    var tracker = RolloutTracker()
    return (0..<400).first { second in
      tracker.observe([Rollout(before: before, now: now, isTouched: true)], at: second * 1_000)
      return !tracker.failures.isEmpty
    }
  }

  @Test func aNewPodGetsTimeByItsPredecessorsAndItsProbes() {
    let (old, slow) = (
      workload("old", ready: 1), workload("old", ready: 1) { $0.warmUpSeconds = 20 }
    )
    #expect(failure(from: old, to: workload("new", ready: 0)) == 31)
    #expect(failure(from: slow, to: workload("new", ready: 0)) == 61)
    #expect(failure(from: old, to: workload("new", ready: 0) { $0.declaredSeconds = 90 }) == 121)
    #expect(failure(from: old, to: workload("new", ready: 1)) == 121)
    #expect(failure(from: nil, to: workload("new", ready: 0)) == nil)
    #expect(failure(from: old, to: workload("new", ready: 0) { $0.warmingUp = [] }) == nil)
  }

  @Test func aJobFailsOnlyIfItHadNotFailedBefore() {
    let failed = workload("old", ready: 0) { $0.failure = "BackoffLimitExceeded" }
    #expect(failure(from: nil, to: failed) == 0)
    #expect(failure(from: failed, to: failed) == nil)
  }

  @Test func theSecondCrashOfReadyPodsCounts() {
    func failures(before: Set<WorkloadProgress.Crash>, _ looks: (ready: Bool, crash: Int64?)...)
      -> Int
    {
      var tracker = RolloutTracker()
      for look in looks {
        let now = workload("new", ready: 1) {
          $0.readyPods = look.ready ? ["p"] : []
          $0.crashes = Set([look.crash].compactMap { $0.map { .init(pod: "p", seconds: $0) } })
        }
        let old = workload("old", ready: 1) { $0.crashes = before }
        tracker.observe([Rollout(before: old, now: now, isTouched: true)], at: 0)
      }
      return tracker.failures.count
    }
    #expect(failures(before: [], (true, nil), (false, 1), (true, 1), (true, 2)) == 1)
    #expect(failures(before: [], (false, 1), (true, 1), (false, 2), (true, 2)) == 0)
    #expect(failures(before: [.init(pod: "o", seconds: 0)], (true, nil), (true, 1), (true, 2)) == 0)
  }

  @Test func aGapExcusesOthersForAsLongAsItLasted() {
    let (old, crash) = (workload("old", ready: 1), Finding(.harm, .podsNotReady, Self.api, ""))
    var tracker = RolloutTracker()
    func excuses(_ now: WorkloadProgress, at second: Int64) -> Bool {
      tracker.observe([Rollout(before: old, now: now, isTouched: true)], at: second * 1_000)
      return RolloutTracker.isExcused(crash, by: tracker.gaps)
    }
    let done = workload("new", ready: 1) { $0.isComplete = true }
    #expect(!excuses(workload("new", ready: 1), at: 0))
    #expect(
      excuses(workload("new", ready: 0), at: 10) && excuses(workload("new", ready: 0), at: 60))
    #expect(!RolloutTracker.isExcused(Finding(.harm, .podsNotReady, Self.db, ""), by: tracker.gaps))
    #expect(excuses(done, at: 109) && !excuses(done, at: 110))
    #expect(excuses(workload("next", ready: 0), at: 120))
    #expect(!excuses(workload("next", ready: 0) { $0.hasFailingPod = true }, at: 121))
  }

  @Test func onlyTheChangesOwnRolloutsAreAwaited() {
    func isAwaited(_ before: WorkloadProgress, _ now: WorkloadProgress, touched: Bool) -> Bool {
      var tracker = RolloutTracker()
      tracker.observe([Rollout(before: before, now: now, isTouched: touched)], at: 0)
      return !tracker.inProgress.isEmpty
    }
    let (old, short) = (
      workload("old", ready: 1), workload("old", ready: 0) { $0.isComplete = false }
    )
    #expect(isAwaited(old, short, touched: true) && !isAwaited(old, short, touched: false))
    #expect(isAwaited(old, workload("new", ready: 1), touched: false))
    #expect(!isAwaited(short, short, touched: true))
    #expect(isAwaited(short, workload("new", ready: 0), touched: true))
  }

  @Test func anEarlierFaultCountsOnlyIfItGetsWorse() {
    func crash(_ count: Int, _ severity: Finding.Severity = .harm) -> Finding {
      Finding(severity, .podsNotReady, Self.db, count: count, "")
    }
    func rollout(from ready: Int64, to now: Int64, _ template: String = "new") -> Rollout {
      Rollout(
        before: workload("short", ready: ready), now: workload(template, ready: now),
        isTouched: true)
    }
    #expect(Baseline([crash(1)]).explains(crash(2), rollout: rollout(from: 2, to: 2)))
    #expect(!Baseline([crash(1)]).explains(crash(2), rollout: rollout(from: 2, to: 1)))
    #expect(Baseline([crash(1, .warning)]).explains(crash(1), rollout: nil))
    #expect(Baseline([]).explains(crash(1), rollout: rollout(from: 0, to: 0, "short")))
    #expect(!Baseline([]).explains(crash(1), rollout: rollout(from: 0, to: 0)))
    let port = { Finding($0, .portNotDeclared, Self.db, "") }
    #expect(!Baseline([port(.warning)]).explains(port(.harm), rollout: nil))
  }
}
