import JSONDocument
import Keyspace
import Testing

@testable import APIRegistry
@testable import APIServer

struct PodBacklogTests {
  @Test(arguments: [(0, 512), (1_000, 2_000), (10_001, 20_000)])
  func theBacklogOfTheNodeGraphFollowsItsSize(pods: Int, events: Int) {
    var index = NodeAuthorizer.BoundPods()
    for number in 0..<pods { index.set(Key("pods/a/\(number)"), to: ["spec": ["nodeName": "n"]]) }
    #expect(index.backlogLimit == .events(events))
  }
}
