import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct NodeMonitorTests {
  struct Case: CustomTestStringConvertible {
    var testDescription: String
    /// The monotonic times at which the monitor runs, in seconds.
    var ticks: [Int64] = Array(stride(from: 0, through: 200, by: 2))
    /// The time of the Lease's last renewal. Renewals are 10 s apart.
    var lastRenewal: Int64 = .max
    /// The time after which the informer receives no more events.
    var informerStops: Int64 = .max
    var expectedSilentAt: Int64?
  }

  static let pause: [Int64] = [0, 2] + stride(from: 100, through: 200, by: 2)
  static let cases: [Case] = [
    Case(testDescription: "healthy"),
    Case(testDescription: "dead", lastRenewal: 20, expectedSilentAt: 62),
    Case(testDescription: "stuck informer", informerStops: 10),
    Case(
      testDescription: "stuck informer, dead node", lastRenewal: 30, informerStops: 10,
      expectedSilentAt: 94),
    Case(testDescription: "a pause blocks heartbeats", ticks: [0, 2, 100, 102], lastRenewal: 0),
    Case(
      testDescription: "dead through a pause", ticks: pause, lastRenewal: 0, expectedSilentAt: 136),
    Case(
      testDescription: "a takeover starts a new grace period", ticks: Array(pause.dropFirst(2)),
      lastRenewal: 0, expectedSilentAt: 142),
  ]

  @Test(arguments: cases) func onlyTheNodesOwnSilenceCounts(_ test: Case) {
    func lease(at time: Int64) -> JSONValue {
      let text = JSONValue.string(String(min(time, test.lastRenewal) / 10 + 1))
      return ["metadata": ["resourceVersion": text], "spec": ["renewTime": text]]
    }
    let node: JSONValue = ["metadata": ["name": "a"]]
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 40_000)
    var clock = MonitorClock(periodMilliseconds: 2_000)
    let silentAt = test.ticks.first { time in
      clock.tick(monotonicMilliseconds: time * 1_000)
      return planner.isSilent(node, lease: lease(at: min(time, test.informerStops)), now: clock.now)
        && planner.isSilent(node, lease: lease(at: time), now: clock.now)
    }
    #expect(silentAt == test.expectedSilentAt)
  }

  /// Node 0 is dead from the start. The others renew every 10 s, or every `interval` if late.
  @Test(arguments: [
    (late: 0, interval: 30, lateUntil: 200, silentAt: 50),
    (late: 9, interval: 30, lateUntil: 200, silentAt: 50),
    (late: 19, interval: 1_000, lateUntil: 200, silentAt: 50),
    (late: 10, interval: 30, lateUntil: 200, silentAt: 130),
    (late: 10, interval: 30, lateUntil: 30, silentAt: 80),
  ])
  func lateHeartbeatsOfManyNodesExtendTheGracePeriod(
    test: (late: Int, interval: Int, lateUntil: Int, silentAt: Int)
  ) {
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 40_000)
    let silentAt = stride(from: 0, through: 200, by: 10).first { time in
      let verdicts: [Bool] = (0..<20).map { number in
        let isLate = number <= test.late && time <= test.lateUntil
        let renewed = number == 0 ? 0 : isLate ? time - time % test.interval : time
        let text = JSONValue.string(String(renewed + 1))
        return planner.isSilent(
          ["metadata": ["name": .string("n\(number)")]],
          lease: ["metadata": ["resourceVersion": text], "spec": ["renewTime": text]],
          now: Int64(time) * 1_000)
      }
      return verdicts[0]
    }
    #expect(silentAt == test.silentAt)
  }

  @Test(arguments: [(now: 100_000, grace: 120_000), (now: 151_000, grace: 40_000)])
  func anOverloadLastsWhileTheLateNodesStaySilent(test: (now: Int, grace: Int)) {
    var late = LateHeartbeats(gracePeriodMilliseconds: 40_000)
    for number in 0..<10 { late.observe("n\(number)", gap: 30_000, now: 30_000) }
    #expect(late.gracePeriod(nodes: 20, now: Int64(test.now)) == Int64(test.grace))
  }

  @Test func anEvictionIsCausedByTheWriteThatAddedItsTaint() {
    let taint: JSONValue = ["key": "k", "effect": "NoExecute", "timeAdded": "2026-01-01T00:00:00Z"]
    let node: JSONValue = ["metadata": ["name": "a"], "spec": ["taints": [taint]]]
    var causes = EvictionCauses()
    for revision: UInt64 in [7, 9] { causes.observe(node, named: "a", revision: revision) }
    let now = Timestamp(milliseconds: 1_767_225_900_000)
    let found = [300, 301].map { (seconds: Int64) -> JSONValue in
      [["key": "k", "operator": "Exists", "tolerationSeconds": .int(seconds)]]
    }.map { causes.cause(of: ["spec": ["tolerations": $0]], on: node, taints: [taint], now: now) }
    #expect(found == [WriteCause(revision: 7, reason: "toleration of 300 s for k ran out"), nil])
    #expect(
      causes.cause(of: [:], on: node, taints: [taint], now: now)?.reason == "no toleration for k")
  }
}
