import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct TolerationDeadlineTests {
  @Test(arguments: DeadlineTests.boundaries)
  func aPodStaysUntilItsTolerationEnds(before: Int64, remaining: Int64?) {
    let added = Timestamp(milliseconds: 1_767_225_600_000)
    let taint: JSONValue = [
      "key": "k", "effect": "NoExecute", "timeAdded": .string(added.rfc3339()),
    ]
    let pod: JSONValue = [
      "spec": ["tolerations": [["operator": "Exists", "tolerationSeconds": 5]]]
    ]
    let now = Timestamp(microseconds: added.adding(seconds: 5).microseconds - before)
    let eviction = NodeLifecyclePlanner.eviction(of: pod, taints: [taint], now: now)
    #expect(eviction == remaining.map { .later(milliseconds: $0) } ?? .now)
  }
}
