import JSONDocument
import KubernetesCore
import Testing

struct NodeReadinessTests {
  @Test(arguments: [
    ("True", 100, nil), ("True", 99, "the kubelet has not reported since the cluster started"),
    ("False", 100, "the message"), ("Unknown", 100, "the message"),
  ])
  func onlyAFreshConditionCounts(status: String, second: Int, expected: String?) {
    let condition: JSONValue = [
      "type": "Ready", "status": .string(status), "message": "the message",
      "lastHeartbeatTime": .string("1970-01-01T00:01:\(second - 60)Z"),
    ]
    let other: JSONValue = ["type": "DiskPressure", "status": "True"]
    let node = CoreV1.Node(["status": ["conditions": [other, condition]]])
    #expect(node.notReadyReason(reportedSince: 100) == expected)
    #expect(node.isReady == (status == "True"))
  }

  @Test func aMissingNodeOrStatusIsNamed() {
    #expect(CoreV1.Node(.null).notReadyReason() == "the kubelet has not registered the node")
    #expect(CoreV1.Node().notReadyReason() == "the kubelet has not reported the node's status")
  }
}
