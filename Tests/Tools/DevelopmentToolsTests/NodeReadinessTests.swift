import JSONDocument
import KubernetesCore
import Testing

@testable import DevelopmentTools

@Suite struct NodeReadinessTests {
  private func node(_ name: String, _ status: String, minute: Int) -> JSONValue {
    let condition: JSONValue = [
      "type": "Ready", "status": .string(status),
      "lastTransitionTime": .string("2026-01-01T00:0\(minute):00Z"),
    ]
    return ["metadata": ["name": .string(name)], "status": ["conditions": [condition]]]
  }

  @Test func aListShowsTheTransitionsThatTheWatchHasMissed() {
    var state = NodeReadiness.State()
    for (name, status, minute) in [
      ("steady", "True", 1), ("steady", "True", 1), ("late", "False", 1), ("late", "True", 2),
      ("returned", "True", 1), ("returned", "True", 3), ("lost", "True", 1), ("lost", "Unknown", 2),
    ] {
      state.note(CoreV1.Node(node(name, status, minute: minute)))
    }
    #expect(state.turnedNotReady == ["returned", "lost"])
  }
}
