import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct AutoscalerPlannerTests {
  static let start = Timestamp(parsing: "2026-01-01T12:00:00Z")!

  static func autoscaler(_ spec: JSONObject = [:]) -> JSONValue {
    var all: JSONValue = ["minReplicas": 2, "maxReplicas": 10]
    for (key, value) in spec { all[key] = value }
    return ["metadata": ["name": "web", "generation": 3], "spec": all]
  }

  static func metric(_ replicas: Int) -> AutoscalerPlanner.Metric {
    .init(name: "cpu", status: ["type": "Resource"], result: .success(replicas))
  }

  static let broken = AutoscalerPlanner.Metric(
    name: "x", status: nil, result: .failure(.init(reason: "FailedGetPodsMetric", message: "no")))

  func condition(_ status: JSONValue, _ type: String) -> String {
    let found = status["conditions"]?.arrayValue?.first { $0["type"]?.stringValue == type }
    return "\(found?["status"]?.stringValue ?? "") \(found?["reason"]?.stringValue ?? "")"
  }

  @Test func bounds() {
    func ground(_ current: Int) -> AutoscalerPlanner.Ground {
      AutoscalerPlanner(
        autoscaler: Self.autoscaler(), currentReplicas: current, now: Self.start
      ).ground
    }
    #expect(ground(0) == .disabled)
    #expect(ground(1) == .bounds(2, reason: "Current number of replicas below Spec.MinReplicas"))
    #expect(ground(11) == .bounds(10, reason: "Current number of replicas above Spec.MaxReplicas"))
    #expect(ground(5) == .metrics)
  }

  @Test(arguments: [(3, 3), (-1, 0), (.min, 0), (.max, 2_147_483_647)] as [(Int64, Int)])
  func replicasHave32Bits(value: Int64, expected: Int) {
    #expect(AutoscalerPlanner.count(.int(value)) == expected)
  }

  @Test func whereNothingIsKnownNothingIsDecided() {
    let planner = AutoscalerPlanner(
      autoscaler: Self.autoscaler(), currentReplicas: 4, now: Self.start)
    var history = ScalingHistory()
    let metric = AutoscalerPlanner.Metric(
      name: "x", status: nil,
      result: .failure(
        .init(
          reason: "FailedGetResourceMetric", message: "failed to get cpu utilization: no",
          subject: "cpu resource metric value")))
    let plan = planner.plan([metric], &history)
    #expect(plan.status["desiredReplicas"] == 0 && plan.status["currentReplicas"] == 4)
    let active = plan.status["conditions"]?.arrayValue?.first { $0["type"] == "ScalingActive" }
    #expect(
      active?["message"]
        == "the HPA was unable to compute the replica count: failed to get cpu utilization: no")
  }

  @Test func twoAutoscalersOfTheSamePodsStandStill() {
    let pod: JSONValue = ["metadata": ["namespace": "n", "labels": ["app": "web", "x": "1"]]]
    func ambiguity(_ selectors: [(String, String, String)]) -> String? {
      AutoscalerPlanner.ambiguity(
        of: "app=web", selecting: [pod],
        among: Dictionary(
          uniqueKeysWithValues: selectors.map { namespace, name, label in
            (
              ObjectKey(namespace: namespace, name: name),
              LabelSelector(labels: [label: pod.at("metadata", "labels", label) ?? "no"])
            )
          }))?.message
    }
    #expect(ambiguity([("n", "a", "app")]) == nil)
    #expect(ambiguity([("n", "a", "app"), ("other", "b", "app"), ("n", "c", "y")]) == nil)
    #expect(
      ambiguity([("n", "b", "x"), ("n", "a", "app")])
        == "pods by selector app=web are controlled by multiple HPAs: [n/a n/b]")
  }

  @Test func theLargestCounts() {
    var history = ScalingHistory()
    let planner = AutoscalerPlanner(
      autoscaler: Self.autoscaler(), currentReplicas: 4, now: Self.start)
    let plan = planner.plan([Self.metric(3), Self.metric(6)], &history)
    #expect(plan.replicas == 6)
    #expect(plan.reason == "cpu above target")
    #expect(condition(plan.status, "ScalingActive") == "True ValidMetricFound")
    #expect(condition(plan.status, "ScalingLimited") == "False DesiredWithinRange")
    #expect(plan.status["desiredReplicas"] == 6)
    let after = planner.status(after: plan, isRescaled: true)
    #expect(condition(after, "AbleToScale") == "True SucceededRescale")
    #expect(after["lastScaleTime"] == "2026-01-01T12:00:00Z")
  }

  /// What is not known must not make it fewer, and does not keep it from being more.
  @Test func aMissingMetricOnlyKeepsFromShrinking() {
    var history = ScalingHistory()
    let planner = AutoscalerPlanner(
      autoscaler: Self.autoscaler(), currentReplicas: 4, now: Self.start)
    #expect(planner.plan([Self.broken, Self.metric(7)], &history).replicas == 7)
    let plan = planner.plan([Self.metric(2), Self.broken], &history)
    #expect(plan.replicas == 4)
    #expect(plan.problem?.reason == "FailedGetPodsMetric")
    #expect(condition(plan.status, "ScalingActive") == "False FailedGetPodsMetric")
  }

  @Test func fewerOnlyAfterFiveMinutes() {
    var history = ScalingHistory()
    func plan(after seconds: Int64, wanted: Int) -> AutoscalerPlanner.Plan {
      AutoscalerPlanner(
        autoscaler: Self.autoscaler(), currentReplicas: 8,
        now: Self.start.adding(seconds: seconds)
      ).plan([Self.metric(wanted)], &history)
    }
    #expect(plan(after: 0, wanted: 8).replicas == 8)
    let early = plan(after: 200, wanted: 3)
    #expect(early.replicas == 8)
    #expect(condition(early.status, "AbleToScale") == "True ScaleDownStabilized")
    let late = plan(after: 301, wanted: 3)
    #expect(late.replicas == 3)
    #expect(late.reason == "All metrics below target")
  }

  @Test func growthIsLimited() {
    var history = ScalingHistory()
    func plan(_ spec: JSONObject, current: Int, wanted: Int) -> AutoscalerPlanner.Plan {
      AutoscalerPlanner(
        autoscaler: Self.autoscaler(spec), currentReplicas: current, now: Self.start
      ).plan([Self.metric(wanted)], &history)
    }
    let doubled = plan(["maxReplicas": 100], current: 5, wanted: 50)
    #expect(doubled.replicas == 10)
    #expect(condition(doubled.status, "ScalingLimited") == "True ScaleUpLimit")
    let most = plan([:], current: 8, wanted: 50)
    #expect(most.replicas == 10)
    #expect(condition(most.status, "ScalingLimited") == "True TooManyReplicas")
    let least = plan(
      ["behavior": ["scaleDown": ["stabilizationWindowSeconds": 0]]], current: 8, wanted: 1)
    #expect(least.replicas == 2)
    #expect(condition(least.status, "ScalingLimited") == "True TooFewReplicas")
  }

  /// Policies look at what was done within their period.
  @Test func policiesOfABehavior() {
    let rules: JSONObject = [
      "maxReplicas": 100,
      "behavior": [
        "scaleUp": [
          "stabilizationWindowSeconds": 0,
          "policies": [["type": "Pods", "value": 3, "periodSeconds": 60]],
        ],
        "scaleDown": ["selectPolicy": "Disabled", "stabilizationWindowSeconds": 0],
      ],
    ]
    var history = ScalingHistory()
    func planner(_ seconds: Int64, current: Int) -> AutoscalerPlanner {
      AutoscalerPlanner(
        autoscaler: Self.autoscaler(rules), currentReplicas: current,
        now: Self.start.adding(seconds: seconds))
    }
    #expect(planner(0, current: 5).plan([Self.metric(50)], &history).replicas == 8)
    history.change(from: 5, to: 8, at: Self.start, keepingSeconds: 60)
    #expect(planner(30, current: 8).plan([Self.metric(50)], &history).replicas == 8)
    #expect(planner(61, current: 8).plan([Self.metric(50)], &history).replicas == 11)
    #expect(planner(90, current: 8).plan([Self.metric(2)], &history).replicas == 8)
  }
}
