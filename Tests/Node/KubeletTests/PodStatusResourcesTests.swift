import JSONDocument
import KubernetesSchema
import Testing

@testable import Kubelet

/// What the status says of the resources that a pod has as a whole.
@Suite struct PodStatusResourcesTests {
  private static func amounts(_ cpu: String, _ memory: String) -> JSONValue {
    ["cpu": .string(cpu), "memory": .string(memory)]
  }

  private static func status(
    _ containers: JSONValue, whole: JSONValue? = nil, bounds: ContainerResources?,
    isRunning: Bool = true
  ) -> JSONValue {
    var spec: JSONValue = ["containers": containers]
    spec["resources"] = whole
    var builder = PodStatusBuilder(
      pod: Sample.pod(spec),
      observed: isRunning
        ? Sample.observed(Sample.running("a"), Sample.running("b")) : Sample.observed(),
      hostAddresses: ["172.29.0.11"], now: Sample.at(100))
    builder.bounds = bounds
    return builder.status()
  }

  private static let containers: JSONValue = [
    [
      "name": "a",
      "resources": ["requests": amounts("20m", "35Mi"), "limits": amounts("30m", "45Mi")],
    ],
    ["name": "b", "resources": ["requests": ["cpu": "5m"]]],
  ]

  @Test func aPodThatDoesNotRunYetHasWhatItWasGiven() {
    let status = Self.status(
      Self.containers, bounds: .init(cpuShares: 1024), isRunning: false)
    #expect(status["phase"] == "Pending")
    #expect(status["allocatedResources"] == Self.amounts("25m", "35Mi"))
    #expect(
      status["resources"] == [
        "requests": Self.amounts("25m", "35Mi"), "limits": Self.amounts("30m", "45Mi"),
      ])
  }

  /// One container without a limit leaves the pod without one.
  @Test func aRunningPodHasWhatItIsHeldTo() {
    let status = Self.status(Self.containers, bounds: .init(cpuShares: 25))
    #expect(status["phase"] == "Running")
    #expect(status["allocatedResources"] == Self.amounts("25m", "35Mi"))
    #expect(status["resources"] == ["requests": Self.amounts("25m", "35Mi")])
    let nothing = Self.status([["name": "a"], ["name": "b"]], bounds: .init(cpuShares: 2))
    #expect(nothing["allocatedResources"] == nil)
    #expect(nothing["resources"] == [:])
  }

  @Test func whatThePodAsksForAsAWholeComesFirst() {
    let whole: JSONValue = [
      "requests": Self.amounts("100m", "60Mi"), "limits": Self.amounts("200m", "90Mi"),
    ]
    let held = ContainerResources(
      cpuShares: 102, cpuQuotaMicroseconds: 20_000, memoryLimitBytes: 90 << 20)
    let status = Self.status(Self.containers, whole: whole, bounds: held)
    #expect(status["allocatedResources"] == Self.amounts("100m", "60Mi"))
    #expect(status["resources"] == whole)
    // Until a change has reached the kernel the old amounts hold.
    let old = ContainerResources(
      cpuShares: 51, cpuQuotaMicroseconds: 10_000, memoryLimitBytes: 80 << 20)
    #expect(
      Self.status(Self.containers, whole: whole, bounds: old)["resources"] == [
        "requests": Self.amounts("50m", "60Mi"), "limits": Self.amounts("100m", "80Mi"),
      ])
  }

  @Test func whatIsGoneFromAnObjectIsGoneFromTheAPI() throws {
    let old: JSONValue = ["resources": ["requests": ["cpu": "1"], "limits": ["cpu": "2"]]]
    let new: JSONValue = [
      "resources": ["requests": ["cpu": "1"]], "allocatedResources": ["cpu": "1"],
    ]
    let merged = try StrategicMergePatch.apply(
      ["status": StatusPatch.make(from: old, to: new)], to: ["status": old],
      typeName: "io.k8s.api.core.v1.Pod")
    #expect(merged["status"] == new)
  }
}
