import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct ReplicaCalculatorTests {
  static let now = Timestamp(parsing: "2026-01-01T12:00:00Z")!

  enum State { case ready, starting, pending, failed }

  static func pod(_ name: String, _ state: State = .ready, request: String? = "100m") -> JSONValue {
    let isYoung = state == .starting
    var container: JSONValue = ["name": "c"]
    if let request { container["resources"] = ["requests": ["cpu": .string(request)]] }
    return [
      "metadata": ["name": .string(name), "namespace": "n"],
      "spec": ["containers": [container]],
      "status": [
        "phase": state == .pending ? "Pending" : state == .failed ? "Failed" : "Running",
        "startTime": isYoung ? "2026-01-01T11:59:50Z" : "2026-01-01T10:00:00Z",
        "conditions": [
          [
            "type": "Ready", "status": isYoung ? "False" : "True",
            "lastTransitionTime": isYoung ? "2026-01-01T11:59:50Z" : "2026-01-01T10:00:10Z",
          ]
        ],
      ],
    ]
  }

  static func samples(_ values: [String: Int64]) -> [String: ReplicaCalculator.Sample] {
    values.mapValues { .init(milliValue: $0, time: now, windowSeconds: 15) }
  }

  struct Case: CustomTestStringConvertible {
    var testDescription: String
    var pods: [JSONValue]
    /// Thousandths of a core, of which each pod requests 100.
    var used: [String: Int64]
    var wanted: Int
  }

  static let cases = [
    Case(
      testDescription: "twice as much as wanted", pods: [pod("a"), pod("b")],
      used: ["a": 100, "b": 100], wanted: 4),
    Case(
      testDescription: "half as much", pods: [pod("a"), pod("b"), pod("c"), pod("d")],
      used: ["a": 25, "b": 25, "c": 25, "d": 25], wanted: 2),
    Case(
      testDescription: "a tenth too much is let pass", pods: [pod("a"), pod("b")],
      used: ["a": 55, "b": 55], wanted: 2),
    Case(
      testDescription: "one that is missing is taken to do nothing where there would be more",
      pods: [pod("a"), pod("b")], used: ["a": 150], wanted: 3),
    Case(
      testDescription: "one that is missing is taken to be busy where there would be fewer",
      pods: [pod("a"), pod("b")], used: ["a": 10], wanted: 2),
    Case(
      testDescription: "what a pod takes while it starts does not count",
      pods: [pod("a"), pod("b", .starting)], used: ["a": 100, "b": 1_000], wanted: 2),
    Case(
      testDescription: "pods that have failed are no pods",
      pods: [pod("a"), pod("b", .failed)], used: ["a": 100, "b": 0], wanted: 2),
    Case(
      testDescription: "pods to come slow growth down",
      pods: [pod("a"), pod("b", .pending), pod("c", .pending)], used: ["a": 200], wanted: 4),
  ]

  @Test(arguments: cases) func utilization(_ item: Case) throws {
    let calculator = ReplicaCalculator(
      pods: item.pods, currentReplicas: item.pods.count, tolerance: .init(), now: Self.now)
    let proposal = try calculator.replicas(
      utilization: 50, of: "cpu", container: "", samples: Self.samples(item.used))
    #expect(proposal.replicas == item.wanted)
  }

  @Test func whatIsMeasuredIsTold() throws {
    let calculator = ReplicaCalculator(
      pods: [Self.pod("a"), Self.pod("b")], currentReplicas: 2, tolerance: .init(), now: Self.now)
    let samples = Self.samples(["a": 40, "b": 80])
    #expect(
      try calculator.replicas(utilization: 50, of: "cpu", container: "c", samples: samples).current
        == ["averageUtilization": 60, "averageValue": "60m"])
    #expect(
      try calculator.replicas(average: 30, isCPU: true, samples: samples)
        == .init(replicas: 4, current: ["averageValue": "60m"]))
  }

  /// A single amount may fill the type of its number.
  @Test func sumsOfTheLargestAmountsAreNumbers() throws {
    let container: JSONValue = ["name": "c", "resources": ["requests": ["memory": "8Pi"]]]
    let pods = ["a", "b"].map { name in
      var pod = Self.pod(name)
      pod.set([container, container], at: "spec", "containers")
      return pod
    }
    let calculator = ReplicaCalculator(
      pods: pods, currentReplicas: 2, tolerance: .init(), now: Self.now)
    let samples = Self.samples(["a": .max, "b": .max])
    let utilization = try calculator.replicas(
      utilization: 50, of: "memory", container: "", samples: samples)
    #expect(utilization.replicas == 4)
    #expect(
      try calculator.replicas(average: 1, isCPU: false, samples: samples).replicas
        == Int(Int32.max))

    let usage: JSONValue = ["name": "c", "usage": ["memory": "8Pi"]]
    let list: JSONValue = [
      "items": [["metadata": ["name": "a"], "containers": [usage, usage]]]
    ]
    let measured = AutoscalerMetrics.samples(list, of: "memory", container: "")
    #expect(measured["a"]?.milliValue == .max)
    let value: JSONValue = ["value": "9223372036854775807"]
    #expect(AutoscalerMetrics.sum([value, value]) == .max)
  }

  @Test func whatCannotBeToldIsSaid() {
    func problem(_ pods: [JSONValue], _ used: [String: Int64]) -> String {
      let calculator = ReplicaCalculator(
        pods: pods, currentReplicas: 1, tolerance: .init(), now: Self.now)
      do {
        _ = try calculator.replicas(
          utilization: 50, of: "cpu", container: "", samples: Self.samples(used))
        return ""
      } catch { return "\(error)" }
    }
    #expect(problem([], [:]).hasPrefix("no pods returned by selector"))
    #expect(problem([Self.pod("a")], [:]).hasPrefix("did not receive metrics"))
    #expect(
      problem([Self.pod("a", request: nil)], ["a": 1])
        == "missing request for cpu in container c of Pod a")
  }

  @Test func oneValueForAllOrForEach() {
    let calculator = ReplicaCalculator(
      pods: [Self.pod("a"), Self.pod("b")], currentReplicas: 2, tolerance: .init(), now: Self.now)
    #expect(calculator.replicas(value: 30_000, target: 10_000, isAverage: false).replicas == 6)
    #expect(calculator.replicas(value: 30_000, target: 10_000, isAverage: true).replicas == 3)
    #expect(calculator.replicas(value: 10_500, target: 10_000, isAverage: false).replicas == 2)
    let none = ReplicaCalculator(pods: [], currentReplicas: 0, tolerance: .init(), now: Self.now)
    #expect(none.replicas(value: 25_000, target: 10_000, isAverage: true).replicas == 3)
  }
}
