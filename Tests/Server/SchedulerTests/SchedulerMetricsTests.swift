import JSONDocument
import MetricFamilies
import Testing

@testable import Scheduler

@Suite struct SchedulerMetricsTests {
  private static let second: Int64 = 1_000_000_000

  private func attempt(_ uid: String, _ decision: Decision) -> SchedulerState.Attempt {
    let pod = SchedulingPod(["metadata": ["name": .string(uid), "uid": .string(uid)]])
    return SchedulerState.Attempt(pod: pod, cause: 0, decision: decision)
  }

  private func expect(
    _ families: [MetricFamily], _ lines: String...,
    sourceLocation: SourceLocation = #_sourceLocation
  ) {
    let text = MetricFamily.text(families)
    for line in lines {
      #expect(text.contains("\nscheduler_\(line)\n"), "\(line)", sourceLocation: sourceLocation)
    }
  }

  @Test func followsAPodThroughItsAttempts() {
    var statistics = SchedulerStatistics()
    let decisions: [Decision] = [
      .unschedulable(nodes: 1, reasons: [:]), .place(node: "a"),
      .awaitVolumes(node: "a", steps: []),
      .place(node: "a"),
    ]
    for (index, decision) in decisions.enumerated() {
      let start = Int64(index) * 10 * Self.second
      statistics.decided([attempt("p", decision)], start: start, now: start + Self.second)
      // The first binding fails.
      if index == 3 { statistics.bound("p", now: start + 2 * Self.second) }
      statistics.writesEnded("p", start: start, now: start + 3 * Self.second)
    }
    let profile = #"profile="default-scheduler""#
    expect(
      statistics.families(pending: .init()),
      #"scheduling_attempt_duration_seconds_sum{\#(profile),result="unschedulable"} 1"#,
      #"scheduling_attempt_duration_seconds_sum{\#(profile),result="scheduled"} 2"#,
      #"scheduling_attempt_duration_seconds_sum{\#(profile),result="error"} 3"#,
      #"schedule_attempts_total{\#(profile),result="error"} 1"#,
      #"pod_scheduling_sli_duration_seconds_sum{attempts="3"} 32"#,
      "pod_scheduling_attempts_sum 3", "scheduling_algorithm_duration_seconds_sum 4",
      "preemption_attempts_total 1")
    #expect(statistics.trackedPodCount == 0)
  }

  @Test func countsVictimsAndForgetsDeletedPods() {
    var statistics = SchedulerStatistics()
    var preemptor = attempt("p", .unschedulable(nodes: 1, reasons: [:]))
    preemptor.preemption = Preemption(node: "a", victims: [preemptor.pod, preemptor.pod])
    statistics.decided([preemptor, attempt("q", .place(node: "a"))], start: 0, now: Self.second)
    for uid in ["p", "q"] { statistics.podDeleted(uid) }
    statistics.bound("q", now: Self.second)
    expect(
      statistics.families(pending: .init()), "preemption_victims_sum 2",
      "scheduling_algorithm_duration_seconds_sum 1", "pod_scheduling_attempts_count 1")
    #expect(statistics.trackedPodCount == 0)
  }

  @Test func onlyTheLeaderReportsPendingPods() {
    var queue = SchedulingQueue()
    for uid in ["a", "b", "c", "d", "e", "f"] {
      queue.add(attempt(uid, .failed("")).pod, cause: 0, now: 0)
    }
    for uid in ["a", "b"] { queue.failed(uid, now: 0) }
    queue.delay("c", until: 100)
    let metrics = SchedulerMetrics()
    let gated: JSONValue = ["metadata": ["uid": "g"], "spec": ["schedulingGates": [["name": "x"]]]]
    metrics.podChanged(nil, gated)
    expect(metrics.families, #"pending_pods{queue="gated"} 0"#)
    metrics.beginTerm { [queue] in queue.counts }
    expect(
      metrics.families, #"pending_pods{queue="active"} 3"#, #"pending_pods{queue="backoff"} 1"#,
      #"pending_pods{queue="unschedulable"} 2"#, #"pending_pods{queue="gated"} 1"#)
    metrics.podChanged(gated, ["metadata": ["uid": "g"]])
    expect(metrics.families, #"pending_pods{queue="gated"} 0"#)
    metrics.endTerm()
    expect(metrics.families, #"pending_pods{queue="active"} 0"#)
  }
}
