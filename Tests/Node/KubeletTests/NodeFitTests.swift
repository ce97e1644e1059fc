import JSONDocument
import Testing

@testable import Kubelet

@Suite struct NodeFitTests {
  private let node: JSONValue = [
    "metadata": ["name": "worker-1", "labels": ["disk": "hdd"]],
    "spec": [
      "taints": [["key": "gone", "effect": "NoExecute"], ["key": "x", "effect": "NoSchedule"]]
    ],
    "status": ["allocatable": ["cpu": "2", "memory": "1Gi", "pods": "3", "example.com/gpu": "1"]],
  ]

  private func pod(_ spec: JSONValue = [:], requests: JSONValue = [:], ports: JSONValue = [])
    -> PodSpecification
  {
    var spec = spec
    spec["containers"] = [["name": "a", "resources": ["requests": requests], "ports": ports]]
    if spec["tolerations"] == nil { spec["tolerations"] = [["operator": "Exists"]] }
    return Sample.pod(spec)
  }

  private func refusal(_ pod: PodSpecification, _ others: [PodSpecification] = [])
    -> PodFailure?
  {
    PodAdmission().rejection(of: pod, fit: NodeFit(node: node, others: others))
  }

  @Test func takesWhatFits() {
    let other = pod(requests: ["cpu": "1500m"])
    #expect(refusal(pod(requests: ["cpu": "500m", "memory": "1Gi"]), [other]) == nil)
    #expect(refusal(pod(requests: ["example.com/unknown": "1"])) == nil, "may be the cluster's")
  }

  @Test func resourcesThatAreTaken() {
    let other = pod(requests: ["cpu": "1500m", "example.com/gpu": "1"])
    let found = refusal(pod(requests: ["cpu": "501m"]), [other])
    #expect(found?.reason == "OutOfcpu")
    #expect(
      found?.message
        == "Node didn't have enough resource: cpu, requested: 501, used: 1500, capacity: 2000")
    #expect(refusal(pod(requests: ["memory": "2Gi"]))?.reason == "OutOfmemory")
    #expect(
      refusal(pod(requests: ["example.com/gpu": "1"]), [other])?.reason == "OutOfexample.com/gpu")
    #expect(refusal(pod(), [pod(), pod(), pod()])?.reason == "OutOfpods")
  }

  /// The scheduler gave the pod devices by a claim, of which the node has none to count.
  @Test func resourcesThatDevicesServeAreNotTheNodes() {
    var json = pod(requests: ["example.com/gpu": "2"]).view.json
    #expect(refusal(PodSpecification(json))?.reason == "OutOfexample.com/gpu")
    json.set(
      [["containerName": "a", "resourceName": "example.com/gpu", "requestName": "r"]],
      at: "status", "extendedResourceClaimStatus", "requestMappings")
    #expect(refusal(PodSpecification(json)) == nil)
  }

  @Test(
    arguments: [
      ("kernel.shm_rmid_forced", nil), ("net/ipv4/tcp_syncookies", nil),
      ("kernel.msgmax", "forbidden sysctl: \"kernel.msgmax\" not allowlisted"),
    ] as [(String, String?)])
  func kernelSettings(name: String, message: String?) {
    let sysctls: JSONValue = [["name": .string(name), "value": "1"]]
    #expect(refusal(pod(["securityContext": ["sysctls": sysctls]]))?.message == message)
  }

  @Test(
    arguments: [
      (["nodeSelector": ["disk": "ssd"]], "NodeAffinity"),
      (["os": ["name": "windows"]], "PodOSNotSupported"),
      (["tolerations": []], "TaintToleration"),
    ] as [(JSONValue, String)])
  func placesThatDoNotSuit(spec: JSONValue, reason: String) {
    #expect(refusal(pod(spec))?.reason == reason)
  }

  @Test(
    arguments: [
      (["hostPort": 80], true), (["hostPort": 80, "hostIP": "10.0.0.1"], true),
      (["hostPort": 80, "protocol": "UDP"], false), (["hostPort": 81], false),
      (["containerPort": 80], false),
    ] as [(JSONValue, Bool)])
  func portsOfTheNode(port: JSONValue, isTaken: Bool) {
    let other = pod(ports: [["hostPort": 80]])
    #expect((refusal(pod(ports: [port]), [other])?.reason == "NodePorts") == isTaken)
  }

  @Test func whatNoPodCouldHave() {
    let fit = NodeFit(node: node, others: [])
    #expect(fit.impossibility(of: pod(requests: ["cpu": "2"])) == nil)
    #expect(
      fit.impossibility(of: pod(requests: ["cpu": "3"]))
        == "Node didn't have enough capacity: cpu, requested: 3000, capacity: 2000")
  }
}
