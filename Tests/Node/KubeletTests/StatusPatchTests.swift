import JSONDocument
import KubernetesCore
import KubernetesSchema
import Testing

@testable import Kubelet

@Suite struct StatusPatchTests {
  static let old: JSONValue = [
    "phase": "Pending", "podIPs": [["ip": "10.0.0.2"]], "qosClass": "Burstable",
    "conditions": [
      ["type": "example.com/gate", "status": "True"],
      ["type": "Ready", "status": "False", "reason": "ContainersNotReady"],
      ["type": "Initialized", "status": "True"], ["type": "PodResizePending", "status": "True"],
    ],
  ]
  static let new: JSONValue = [
    "phase": "Running", "podIPs": [["ip": "10.0.0.3"]], "qosClass": "Burstable",
    "conditions": [
      ["type": "Ready", "status": "True"], ["type": "Initialized", "status": "True"],
      ["type": "example.com/gate", "status": "True"],
    ],
  ]

  @Test func onlyWhatDiffersIsWritten() {
    #expect(
      StatusPatch.make(from: Self.old, to: Self.new) == [
        "phase": "Running",
        "podIPs": [["ip": "10.0.0.3"], ["$patch": "delete", "ip": "10.0.0.2"]],
        "conditions": [
          ["type": "Ready", "status": "True", "reason": .null],
          ["$patch": "delete", "type": "PodResizePending"],
        ],
      ])
    #expect(StatusPatch.make(from: Self.new, to: Self.new) == [:])
  }

  /// What others write meanwhile stays.
  @Test func theAPIMakesTheSameOfIt() throws {
    var present = Self.old
    present["conditions"] = .array(
      (Self.old["conditions"]?.arrayValue ?? []) + [["type": "example.com/new", "status": "True"]])
    let merged = try StrategicMergePatch.apply(
      ["status": StatusPatch.make(from: Self.old, to: Self.new)], to: ["status": present],
      typeName: "io.k8s.api.core.v1.Pod")
    #expect(merged.at("status", "phase") == "Running")
    #expect(merged.at("status", "podIPs") == [["ip": "10.0.0.3"]])
    let conditions = merged.at("status", "conditions")?.arrayValue ?? []
    #expect(
      Set(conditions.map { $0["type"]?.stringValue }) == [
        "example.com/gate", "Ready", "Initialized", "example.com/new",
      ])
    #expect(conditions.first { $0["type"] == "Ready" } == ["type": "Ready", "status": "True"])
  }

  /// As the node problem detector's.
  @Test func conditionsOfANodeThatOthersWroteStay() {
    let node = NodeObject(
      configuration: KubeletConfiguration(
        nodeName: "n", address: "192.0.2.1", kubeconfig: "", rootDirectory: "/",
        runtimeEndpoint: "",
        podRange: "", clusterPodRange: "", servingCertificate: "", servingKey: "",
        clientAuthority: ""), facts: .read(storagePath: "/"), runtimeVersion: "",
      now: Timestamp(milliseconds: 0))
    let kernel: JSONValue = ["type": "KernelDeadlock", "status": "False"]
    let old: JSONValue = ["conditions": [kernel, ["type": "Ready", "status": "Unknown"]]]
    let status = node.status(old: old)
    let types = (status["conditions"]?.arrayValue ?? []).map { $0["type"]?.stringValue }
    #expect(
      types == ["KernelDeadlock", "MemoryPressure", "DiskPressure", "PIDPressure", "Ready"])
    let patch = StatusPatch.make(from: old, to: status)
    #expect(patch["conditions"]?.arrayValue?.contains { $0["type"] == "KernelDeadlock" } == false)
  }
}
