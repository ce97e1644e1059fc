import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct DeviceTaintPlannerTests {
  private static let start = Timestamp(milliseconds: 1_000_000)

  private static func taint(_ key: String, _ effect: String = "NoExecute") -> JSONValue {
    ["key": .string(key), "effect": .string(effect), "timeAdded": .string(start.rfc3339())]
  }

  struct Case: Sendable, CustomTestStringConvertible {
    var name: String
    var taints: [JSONValue]
    var tolerations: [JSONValue] = []
    /// Seconds after the taints came; nil: the pod stays.
    var expected: Int64?
    var testDescription: String { name }
  }

  @Test(arguments: [
    Case(name: "no taint", taints: []),
    Case(name: "only new pods are kept away", taints: [taint("a", "NoSchedule")]),
    Case(name: "not tolerated", taints: [taint("a")], expected: 0),
    Case(
      name: "tolerated for ever", taints: [taint("a")],
      tolerations: [["key": "a", "operator": "Exists"]]),
    Case(
      name: "tolerated for a time", taints: [taint("a")],
      tolerations: [
        ["key": "a", "operator": "Exists"],
        ["key": "a", "operator": "Exists", "tolerationSeconds": 60],
      ], expected: 60),
    Case(
      name: "one of two is tolerated", taints: [taint("a"), taint("b")],
      tolerations: [["key": "a", "operator": "Exists", "tolerationSeconds": 60]], expected: 0),
  ]) func podsLeaveTaintedDevices(example: Case) {
    func slice(_ generation: Int64, _ taints: [JSONValue]) -> JSONValue {
      [
        "spec": [
          "driver": "d", "pool": ["name": "p", "generation": .int(generation)],
          "devices": [["name": "other"], ["name": "gpu", "taints": .array(taints)]],
        ]
      ]
    }
    // What an older generation says is past.
    let slices = [slice(1, [Self.taint("old")]), slice(2, example.taints)]
    let claim: JSONValue = [
      "status": [
        "allocation": [
          "devices": [
            "results": [
              [
                "driver": "d", "pool": "p", "device": "gpu",
                "tolerations": .array(example.tolerations),
              ]
            ]
          ]
        ]
      ]
    ]
    #expect(DeviceTaintPlanner.pools(of: claim) == DeviceTaintPlanner.pools(of: slices[0]))
    let deadline = DeviceTaintPlanner.deadline(of: claim, now: Self.start) {
      DeviceTaintPlanner.device($0, in: slices)
    }
    #expect(deadline.map { $0.milliseconds(since: Self.start) / 1_000 } == example.expected)
  }
}
