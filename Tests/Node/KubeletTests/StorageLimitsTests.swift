import JSONDocument
import Testing

@testable import Kubelet

@Suite struct StorageLimitsTests {
  static func container(_ name: String, _ limit: String? = nil) -> JSONValue {
    var container: JSONValue = ["name": .string(name)]
    if let limit { container["resources"] = ["limits": ["ephemeral-storage": .string(limit)]] }
    return container
  }

  static func limits(_ containers: JSONValue..., volumes: JSONValue = []) -> StorageLimits? {
    StorageLimits(Sample.pod(["containers": .array(containers), "volumes": volumes]))
  }

  @Test func staticAndCriticalPodsHaveNone() {
    var spec: JSONValue = ["containers": [Self.container("a", "1Mi")]]
    #expect(StorageLimits(Sample.pod(spec)) != nil)
    #expect(StorageLimits(PodSpecification(["spec": spec], isStatic: true)) == nil)
    spec["priority"] = 2_000_000_000
    #expect(StorageLimits(Sample.pod(spec)) == nil)
  }

  @Test func mostPodsHaveNone() {
    let volumes: JSONValue = [
      ["name": "a", "emptyDir": [:]],
      ["name": "b", "emptyDir": ["medium": "Memory", "sizeLimit": "1Mi"]],
      ["name": "c", "emptyDir": ["sizeLimit": "0"]],
    ]
    #expect(Self.limits(Self.container("m"), volumes: volumes) == nil)
  }

  @Test func volumesHaveTheirOwn() throws {
    let limits = try #require(
      Self.limits(
        Self.container("m"), volumes: [["name": "a", "emptyDir": ["sizeLimit": "1Mi"]]]))
    #expect(limits.violation(by: .init(volumes: ["a": 1 << 20, "b": 1 << 30])) == nil)
    #expect(
      limits.violation(by: .init(volumes: ["a": 1 << 20 + 1]))?.message
        == "Usage of EmptyDir volume \"a\" exceeds the limit \"1Mi\". ")
  }

  @Test func initContainersRaiseOnlyThePodsLimit() throws {
    var sidecar = Self.container("s", "1Mi")
    sidecar["restartPolicy"] = "Always"
    let spec: JSONValue = [
      "initContainers": [Self.container("i", "4Mi"), sidecar],
      "containers": [Self.container("m", "1Mi")],
    ]
    let limits = try #require(StorageLimits(Sample.pod(spec)))
    #expect(limits.violation(by: .init(volumes: ["a": 2 << 20], containers: ["s": 2 << 20])) == nil)
    #expect(limits.violation(by: .init(volumes: ["a": 5 << 20]))?.message.hasSuffix(" 4Mi. ") == true)
  }

  @Test func containersAndAllTogether() throws {
    let limits = try #require(
      Self.limits(Self.container("m", "1Mi"), Self.container("n", "2Mi"), Self.container("o")))
    func message(_ usage: StorageLimits.Usage) -> String? {
      limits.violation(by: usage)?.message
    }
    #expect(message(.init(volumes: ["a": 1 << 20], containers: ["m": 1 << 20])) == nil)
    #expect(
      message(.init(containers: ["m": 2 << 20]))
        == "Container m exceeded its local ephemeral storage limit \"1Mi\". ")
    #expect(
      message(.init(volumes: ["a": 2 << 20], containers: ["o": 2 << 20]))
        == "Pod ephemeral local storage usage exceeds the total limit of containers 3Mi. ")
  }
}
