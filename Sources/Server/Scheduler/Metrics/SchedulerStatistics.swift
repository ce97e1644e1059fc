import MetricFamilies

/// The measurements behind kube-scheduler's `scheduler_*` metrics. Pure: times are passed in, in
/// nanoseconds.
struct SchedulerStatistics: Sendable {
  enum Result: String, Sendable, CaseIterable { case scheduled, unschedulable, error }

  /// The number of pods in each of upstream's queues.
  struct PendingPods: Sendable, Equatable {
    var active: Int = 0
    var backoff: Int = 0
    var unschedulable: Int = 0
    var gated: Int = 0
  }

  private struct History {
    var firstAttempt: Int64
    var attempts: Int = 0
  }

  private static let attemptBounds: [Double] = LatencyHistogram.exponentialBounds(
    from: 0.001, factor: 2, count: 15)
  private static let podBounds: [Double] = LatencyHistogram.exponentialBounds(
    from: 0.01, factor: 2, count: 20)
  /// The `attempts` label is `15+` from here on.
  private static let maximumAttemptsLabel: Int = 15

  /// By uid, until the pod is bound or deleted.
  private var histories: [String: History] = [:]
  /// By uid, while the pod's binding is in flight.
  private var bindings: [String: (start: Int64, history: History)] = [:]
  private var attemptDurations: [Result: LatencyHistogram] = Dictionary(
    uniqueKeysWithValues: Result.allCases.map { ($0, LatencyHistogram(bounds: attemptBounds)) })
  private var algorithmDuration: LatencyHistogram = LatencyHistogram(bounds: attemptBounds)
  /// By the number of attempts. The usual series exists from the start, so that `rate` sees its
  /// first pods.
  private var podDurations: [Int: LatencyHistogram] = [1: LatencyHistogram(bounds: podBounds)]
  private var podAttempts: LatencyHistogram = LatencyHistogram(bounds: [1, 2, 4, 8, 16])
  private var preemptionAttempts: Int = 0
  private var preemptionVictims: LatencyHistogram = LatencyHistogram(
    bounds: LatencyHistogram.exponentialBounds(from: 1, factor: 2, count: 7))

  var trackedPodCount: Int { histories.count + bindings.count }

  /// Records the decisions of one scheduling cycle. The pods of a gang share its algorithm time.
  mutating func decided(_ attempts: [SchedulerState.Attempt], start: Int64, now: Int64) {
    for attempt in attempts {
      let uid = attempt.pod.uid
      var history = histories[uid] ?? History(firstAttempt: start)
      algorithmDuration.record(nanoseconds: UInt64(clamping: now - start) / UInt64(attempts.count))
      switch attempt.decision {
      // Upstream waits for volumes within the attempt that binds the pod.
      case .awaitVolumes: history.attempts -= 1
      case .place: bindings[uid] = (start, history)
      case .failed: record(.error, start: start, now: now)
      case .waiting, .blocked, .unschedulable: record(.unschedulable, start: start, now: now)
      }
      history.attempts += 1
      histories[uid] = history
      recordPreemption(of: attempt)
    }
  }

  /// Records the successful binding of a pod.
  mutating func bound(_ uid: String, now: Int64) {
    guard let (start, history) = bindings.removeValue(forKey: uid) else { return }
    histories[uid] = nil
    record(.scheduled, start: start, now: now)
    let attempts = history.attempts + 1
    podAttempts.record(Double(attempts))
    podDurations[
      min(attempts, Self.maximumAttemptsLabel), default: LatencyHistogram(bounds: Self.podBounds)
    ].record(nanoseconds: UInt64(clamping: now - history.firstAttempt))
  }

  /// Records an error if the cycle that began at `start` placed the pod but did not bind it.
  mutating func writesEnded(_ uid: String, start: Int64, now: Int64) {
    guard bindings[uid]?.start == start else { return }
    bindings[uid] = nil
    record(.error, start: start, now: now)
  }

  mutating func podDeleted(_ uid: String) { histories[uid] = nil }

  /// Drops the state of all pods at the end of a term of leadership.
  mutating func forgetPods() { (histories, bindings) = ([:], [:]) }

  private mutating func record(_ result: Result, start: Int64, now: Int64) {
    attemptDurations[result]?.record(nanoseconds: UInt64(clamping: now - start))
  }

  private mutating func recordPreemption(of attempt: SchedulerState.Attempt) {
    if let preemption = attempt.preemption {
      preemptionAttempts += 1
      if !preemption.victims.isEmpty { preemptionVictims.record(Double(preemption.victims.count)) }
    } else if case .unschedulable = attempt.decision, attempt.returned.isEmpty {
      preemptionAttempts += 1
    }
  }

  func families(pending: PendingPods) -> [MetricFamily] {
    var queues = MetricFamily("scheduler_pending_pods", .gauge, "Pending pods, by queue.")
    queues.add(pending.active, ["queue": "active"])
    queues.add(pending.backoff, ["queue": "backoff"])
    queues.add(pending.gated, ["queue": "gated"])
    queues.add(pending.unschedulable, ["queue": "unschedulable"])
    var attempts = MetricFamily(
      "scheduler_schedule_attempts_total", .counter, "Scheduling attempts, by result.")
    var durations = MetricFamily(
      "scheduler_scheduling_attempt_duration_seconds", .histogram,
      "Duration of a scheduling attempt, including the binding.")
    for (result, histogram) in attemptDurations.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
      let labels: KeyValuePairs<String, String> = [
        "profile": SchedulerState.name, "result": result.rawValue,
      ]
      attempts.add(histogram.count, labels)
      durations.add(histogram, labels)
    }
    var pods = MetricFamily(
      "scheduler_pod_scheduling_sli_duration_seconds", .histogram,
      "Time from a pod's first scheduling attempt to its binding.")
    for (count, histogram) in podDurations.sorted(by: { $0.key < $1.key }) {
      pods.add(histogram, ["attempts": "\(count)\(count == Self.maximumAttemptsLabel ? "+" : "")"])
    }
    return [
      queues, attempts, durations, pods,
      MetricFamily(
        "scheduler_scheduling_algorithm_duration_seconds", "Time to choose a node.",
        histogram: algorithmDuration),
      MetricFamily(
        "scheduler_pod_scheduling_attempts", "Attempts that it took to bind a pod.",
        histogram: podAttempts),
      MetricFamily(
        "scheduler_preemption_attempts_total", .counter, "Searches for preemption victims.",
        value: preemptionAttempts),
      MetricFamily(
        "scheduler_preemption_victims", "Victims per preemption.", histogram: preemptionVictims),
    ]
  }
}
