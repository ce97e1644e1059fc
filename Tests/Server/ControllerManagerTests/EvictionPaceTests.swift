import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

struct EvictionPaceTests {
  private static func node(_ name: String, ready: Bool, labels: [String: String]) -> JSONValue {
    [
      "metadata": ["name": .string(name), "labels": JSONValue(strings: labels)],
      "status": ["conditions": [["type": "Ready", "status": ready ? "True" : "False"]]],
    ]
  }

  private static func nodes(_ zone: String, working: Int, failing: Int, label: String? = nil)
    -> [JSONValue]
  {
    (0..<working + failing).map {
      node("\(zone)\($0)", ready: $0 < working, labels: [label ?? zoneLabel: zone])
    }
  }

  private static let zoneLabel: String = "topology.kubernetes.io/zone"

  /// Returns the seconds, up to 120, at which nodes get their `NoExecute` taint.
  private static func taintTimes(_ start: [JSONValue], paces: Bool = true) -> [Int64] {
    var (nodes, times): ([JSONValue], [Int64]) = (start, [])
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 1_000_000)
    planner.pacesEvictions = paces
    func isTainted(_ node: JSONValue) -> Bool {
      CoreV1.Node(node).spec.taints.contains { $0.effect == "NoExecute" }
    }
    for second: Int64 in stride(from: 0, through: 120, by: 2) {
      for node in nodes { _ = planner.isSilent(node, lease: nil, now: 0) }
      for (index, node) in nodes.enumerated() {
        let evicts = planner.evicts(node, now: second * 1_000)
        if let taints = NodeLifecyclePlanner.taints(node, evicts: evicts, now: "t") {
          nodes[index].set(.array(taints), at: "spec", "taints")
        }
        if isTainted(nodes[index]) != isTainted(node) { times.append(second) }
      }
    }
    return times
  }

  @Test(
    arguments: [
      (working: 3, failing: 3, times: [0, 10, 20]), (working: 2, failing: 3, times: []),
      (working: 2, failing: 48, times: []), (working: 2, failing: 58, times: [0, 100]),
      (working: 0, failing: 3, times: []),
    ] as [(working: Int, failing: Int, times: [Int64])])
  func theShareOfFailedNodesSetsThePace(test: (working: Int, failing: Int, times: [Int64])) {
    let nodes = Self.nodes("a", working: test.working, failing: test.failing)
    #expect(Self.taintTimes(nodes) == test.times)
  }

  @Test(arguments: [zoneLabel, "failure-domain.beta.kubernetes.io/zone"])
  func eachZoneHasItsOwnPace(label: String) {
    let nodes =
      Self.nodes("a", working: 0, failing: 3, label: label)
      + Self.nodes("b", working: 1, failing: 2, label: label)
    #expect(Self.taintTimes(nodes) == [0, 0, 10, 10, 20])
  }

  @Test(arguments: [0, 1]) func excludedNodesDoNotCountAsADisruption(working: Int) {
    let excluded = "node.kubernetes.io/exclude-disruption"
    let nodes =
      Self.nodes("a", working: working, failing: 0, label: "other")
      + Self.nodes("b", working: 0, failing: 3, label: excluded)
    #expect(Self.taintTimes(nodes) == [0, 10, 20])
  }

  @Test func aForkTaintsAtOnce() {
    #expect(Self.taintTimes(Self.nodes("a", working: 3, failing: 3), paces: false) == [0, 0, 0])
  }

  @Test(arguments: [(working: 1, evicts: true), (working: 0, evicts: false)])
  func onlyTheLossOfAllNodesEndsAnEviction(test: (working: Int, evicts: Bool)) {
    var nodes = Self.nodes("a", working: test.working, failing: 3)
    nodes[1].set(
      [["key": "node.kubernetes.io/unreachable", "effect": "NoExecute"]], at: "spec", "taints")
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 40_000)
    for node in nodes { _ = planner.isSilent(node, lease: nil, now: 0) }
    let evicts = planner.evicts(nodes[1], now: 0)
    #expect(evicts == test.evicts)
  }

  @Test func aNodeKeepsItsTurnAfterAFailedWrite() {
    var pacer = EvictionPacer()
    let admitted = ["a", "b", "a"].map { pacer.admits($0, in: "", .minor, now: 5) }
    #expect(admitted == [true, false, true])
  }
}
