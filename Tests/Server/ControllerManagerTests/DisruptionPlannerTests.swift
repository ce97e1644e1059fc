import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct DisruptionPlannerTests {
  let now = Timestamp(microseconds: 1_767_225_600_000_000)  // 2026-01-01T00:00:00Z

  func pod(_ name: String, ready: Bool = true) -> JSONValue {
    [
      "metadata": ["name": .string(name)],
      "status": ["conditions": [["type": "Ready", "status": ready ? "True" : "False"]]],
    ]
  }

  func planner(_ spec: JSONValue, ready: Int, of count: Int = 5, status: JSONValue = [:])
    -> DisruptionPlanner
  {
    DisruptionPlanner(
      budget: ["metadata": ["generation": 2], "spec": spec, "status": status],
      pods: (0..<count).map { pod("\($0)", ready: $0 < ready) }, scale: 5, now: now)
  }

  @Test(
    arguments: [
      (["minAvailable": 3], 5, 3, 2), (["minAvailable": 3], 3, 3, 0),
      (["minAvailable": "50%"], 5, 3, 2), (["maxUnavailable": 1], 5, 4, 1),
      (["maxUnavailable": "20%"], 4, 4, 0), (["maxUnavailable": 9], 5, 0, 5),
    ] as [(JSONValue, Int, Int64, Int64)])
  func howManyMayGo(spec: JSONValue, ready: Int, desired: Int64, allowed: Int64) throws {
    let status = try #require(planner(spec, ready: ready).plan().status)
    #expect(status["desiredHealthy"]?.intValue == desired)
    #expect(status["disruptionsAllowed"]?.intValue == allowed)
    #expect(status["currentHealthy"]?.intValue == Int64(ready))
    #expect(status["observedGeneration"] == 2)
    let condition = Conditions.find("DisruptionAllowed", in: status)
    #expect(condition?["status"] == (allowed > 0 ? "True" : "False"))
    #expect(planner(spec, ready: ready, status: status).plan().status == nil)
  }

  @Test func aBudgetWithoutALimitExpectsNoPods() throws {
    let status = try #require(planner([:], ready: 5).plan().status)
    #expect(status["expectedPods"] == 0 && status["disruptionsAllowed"] == 0)
  }

  @Test func aFinishedPodIsExpectedButNotHealthy() throws {
    var failed = pod("failed")
    failed.set("Failed", at: "status", "phase")
    let planner = DisruptionPlanner(
      budget: ["spec": ["minAvailable": 1]], pods: [pod("a"), failed], scale: 0, now: now)
    let status = try #require(planner.plan().status)
    #expect(status["expectedPods"] == 2 && status["currentHealthy"] == 1)
  }

  @Test func aPodInSeveralBudgetsIsTold() {
    let pod: JSONValue = ["metadata": ["namespace": "n", "name": "p"]]
    #expect(DisruptionPlanner.rivalry(over: pod, among: ["a"]) == nil)
    #expect(
      DisruptionPlanner.rivalry(over: pod, among: ["b", "a"])
        == "Pod \"n\"/\"p\" matches multiple PodDisruptionBudgets.  Chose \"a\" arbitrarily.")
  }

  @Test func evictedPodsCountAsGoneForAWhile() throws {
    let evicted: JSONValue = [
      "disruptedPods": [
        "0": "2025-12-31T23:59:00Z", "1": "2025-12-31T23:00:00Z", "gone": "2025-12-31T23:59:00Z",
      ]
    ]
    let plan = planner(["minAvailable": 3], ready: 5, status: evicted).plan()
    let status = try #require(plan.status)
    #expect(status["disruptedPods"] == ["0": "2025-12-31T23:59:00Z"])
    #expect(status["currentHealthy"] == 4 && status["disruptionsAllowed"] == 1)
    #expect(plan.waitMilliseconds == 60_000)
  }

  @Test(
    arguments: [
      (["minAvailable": 3], false), (["minAvailable": "50%"], true), (["maxUnavailable": 1], true),
      ([:], false),
    ] as [(JSONValue, Bool)])
  func ownersAreAskedWhereTheyMatter(spec: JSONValue, isNeeded: Bool) {
    #expect(DisruptionPlanner.needsScale(["spec": spec]) == isNeeded)
  }

  @Test func whatCannotBeCountedMayNotGo() throws {
    var budget: JSONValue = [
      "metadata": ["generation": 2], "spec": ["maxUnavailable": 1],
      "status": ["disruptionsAllowed": 1, "currentHealthy": 5],
    ]
    let message = "jobs.batch does not implement the scale subresource"
    let status = try #require(DisruptionPlanner.failure(of: budget, message, now: now))
    #expect(status["disruptionsAllowed"] == 0 && status["currentHealthy"] == 5)
    let condition = Conditions.find("DisruptionAllowed", in: status)
    #expect(condition?["status"] == "False" && condition?["reason"] == "SyncFailed")
    #expect(condition?["message"]?.stringValue == message)
    #expect(condition?["observedGeneration"] == nil)
    budget["status"] = status
    let later = now.adding(seconds: 60)
    #expect(DisruptionPlanner.failure(of: budget, message, now: later) == nil)
  }

  @Test func nothingSelectedIsNothingToSpend() {
    let status = planner(["minAvailable": 0], ready: 0, of: 0).plan().status
    #expect(status?["disruptionsAllowed"] == 0 && status?["expectedPods"] == 0)
  }
}
