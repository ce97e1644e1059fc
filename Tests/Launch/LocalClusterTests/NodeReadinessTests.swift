import Foundation
import JSONDocument
import Testing

@testable import LocalCluster
@testable import Supervision

struct NodeReadinessTests {
  @Test(arguments: [
    ("True", 100, NodeReadiness.ready),
    ("True", 99, .notReady(reason: "the kubelet has not reported since the cluster started")),
    ("False", 100, .notReady(reason: "the message")),
  ])
  func onlyAFreshConditionCounts(status: String, second: Int, expected: NodeReadiness) {
    let condition: JSONValue = [
      "type": "Ready", "status": .string(status), "message": "the message",
      "lastHeartbeatTime": .string("1970-01-01T00:01:\(second - 60)Z"),
    ]
    let node: JSONValue = ["status": ["conditions": [condition]]]
    #expect(NodeReadiness(node, reportedSince: Date(timeIntervalSince1970: 100.5)) == expected)
  }

  @Test func adviceNamesEachPackageOnce() {
    let missing = ["the program containerd", "the program ctr", "the program nft"]
    #expect(NodeRequirements.advice(missing).hasSuffix("apt-get install containerd nftables"))
    #expect(NodeRequirements.advice(["root privileges"]).contains("as root"))
  }
}
