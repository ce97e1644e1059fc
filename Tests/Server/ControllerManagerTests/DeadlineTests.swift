import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct DeadlineTests {
  private static let start: Timestamp = Timestamp(milliseconds: 1_767_225_600_000)

  /// Microseconds before the deadline, and the remaining milliseconds.
  static let boundaries: [(Int64, Int64?)] = [
    (-1_000, nil), (-1, nil), (0, nil), (1, 1), (999, 1), (1_000, 1), (1_001, 2),
    (1_000_000, 1_000),
  ]

  private func now(_ microseconds: Int64, before seconds: Int64) -> Timestamp {
    Timestamp(microseconds: Self.start.adding(seconds: seconds).microseconds - microseconds)
  }

  private var readyPod: JSONValue {
    let since = JSONValue.string(Self.start.rfc3339())
    return [
      "metadata": ["name": "db-0", "uid": "p"], "spec": ["nodeName": "node"],
      "status": [
        "phase": "Running",
        "conditions": [["type": "Ready", "status": "True", "lastTransitionTime": since]],
      ],
    ]
  }

  @Test(arguments: boundaries) func remainingTimeRoundsUp(before: Int64, remaining: Int64?) {
    let deadline = Deadline(seconds: 5, after: Self.start)
    #expect(deadline.remainingMilliseconds(at: now(before, before: 5)) == remaining)
  }

  @Test func extremeDeadlinesDoNotOverflow() throws {
    let earliest = Timestamp(microseconds: .min)
    let longest = Deadline(seconds: .max, after: Self.start).remainingMilliseconds(at: earliest)
    #expect(try #require(longest) < 1 << 55)
    #expect(Deadline(seconds: .min, after: Self.start).remainingMilliseconds(at: earliest) == nil)
  }

  @Test(arguments: boundaries)
  func workloadsRequeueUntilAPodIsAvailable(before: Int64, remaining: Int64?) {
    let (now, pods) = (now(before, before: 5), [readyPod])
    let owner: JSONValue = ["metadata": ["name": "db"], "spec": ["minReadySeconds": 5]]
    #expect(CoreV1.Pod(readyPod).isAvailable(minReadySeconds: 5, now: now) == (remaining == nil))
    let replicaSet = ReplicaSetPlanner(replicaSet: owner, owned: pods, orphans: [], now: now)
    #expect(replicaSet.nextAvailability(active: pods) == remaining)
    let statefulSet = StatefulSetPlanner(
      statefulSet: owner, pods: pods, current: "a", update: "a", now: now)
    #expect(statefulSet.nextAvailability() == remaining)
    let daemonSet = DaemonSetPlanner(daemonSet: owner, nodes: [], pods: pods, hash: "a", now: now)
    #expect(daemonSet.nextAvailability() == remaining)
  }

  @Test(arguments: boundaries)
  func anEvictionCountsUntilItsTimeout(before: Int64, remaining: Int64?) {
    let budget: JSONValue = [
      "spec": ["minAvailable": 0],
      "status": ["disruptedPods": ["db-0": .string(Self.start.rfc3339())]],
    ]
    let plan = DisruptionPlanner(
      budget: budget, pods: [readyPod], scale: 1,
      now: now(before, before: DisruptionPlanner.evictionSeconds)
    ).plan()
    #expect(plan.waitMilliseconds == remaining)
    #expect(plan.status?["disruptionsAllowed"]?.intValue == (remaining == nil ? 1 : 0))
  }
}
