import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct DownwardFieldsTests {
  @Test(arguments: [
    ("limits.cpu", "1m", "70"), ("limits.cpu", "1", "1"), ("limits.cpu", nil, "1"),
    ("requests.cpu", "1m", "0"), ("limits.memory", nil, "67108864"),
    ("limits.memory", "1Mi", "64"), ("limits.memory", "1G", "1"),
    ("limits.ephemeral-storage", "1Ki", "3"), ("limits.hugepages-2Mi", "1Mi", "4"),
    ("requests.memory", "0", "33554432"), ("limits.hugepages-1Gi", "1Gi", "0"),
    ("requests.hugepages-1Gi", nil, "0"),
  ])
  func resources(name: String, divisor: String?, expected: String) throws {
    var reference: JSONValue = ["resource": .string(name)]
    if let divisor { reference["divisor"] = .string(divisor) }
    let container: JSONValue = [
      "resources": [
        "limits": ["cpu": "70m", "memory": "64Mi", "hugepages-2Mi": "4Mi"],
        "requests": ["memory": "32Mi"],
      ]
    ]
    let whole: JSONValue = ["hugepages-1Gi": "2Gi", "memory": "1Gi"]
    let text = try DownwardFields.resource(
      reference, container: container,
      pod: CoreV1.Pod(["spec": ["resources": ["limits": whole, "requests": whole]]]),
      allocatable: ["ephemeral-storage": Quantity(2049), "memory": Quantity(1)])
    #expect(text == expected)
  }

  @Test func labelsComeInTheOrderOfTheirNames() throws {
    let pod = CoreV1.Pod(["metadata": ["labels": ["a-b": "2", "a": "1 \"x\""]]])
    let text = try DownwardFields.value(
      "metadata.labels", pod: pod, hostAddresses: [], podAddresses: [])
    #expect(text == "a=\"1 \\\"x\\\"\"\na-b=\"2\"")
  }

  /// The two that upstream's agent adds, and which its documentation shows.
  @Test func annotationsTellWhereThePodIsFrom() throws {
    let pod = CoreV1.Pod([
      "metadata": ["annotations": ["z": "1\n\u{1}"], "creationTimestamp": "2026-01-01T00:00:00Z"]
    ])
    func value(_ path: String) throws -> String {
      try DownwardFields.value(path, pod: pod, hostAddresses: [], podAddresses: [])
    }
    #expect(
      try value("metadata.annotations") == #"""
        kubernetes.io/config.seen="2026-01-01T00:00:00Z"
        kubernetes.io/config.source="api"
        z="1\n\x01"
        """#)
    #expect(try value("metadata.annotations['kubernetes.io/config.source']") == "api")
  }
}
