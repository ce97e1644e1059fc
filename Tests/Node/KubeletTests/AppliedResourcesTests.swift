import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

struct AppliedResourcesTests {
  private static let small: JSONValue = ["limits": ["memory": "64Mi"]]
  private static let large: JSONValue = ["limits": ["memory": "128Mi"]]
  private static let update: [PodResize.Operation] = [
    .container(id: "c-0", ContainerResources(large))
  ]

  /// Returns the operations for a container whose spec has the large limit.
  private func operations(
    created: JSONValue? = nil, status: JSONValue = large, runtime: JSONValue? = nil,
    generation: Int64 = 2
  ) -> [PodResize.Operation] {
    let reported: JSONValue = ["name": "c", "containerID": "containerd://c-0", "resources": status]
    let pod = PodSpecification([
      "metadata": ["generation": .int(generation)],
      "spec": ["containers": [["name": "c", "resources": Self.large]]],
      "status": ["containerStatuses": [reported]],
    ])
    var applied = AppliedResources()
    applied.entries["c"] = created.map { .init(attempt: 0, resources: ContainerResources($0)) }
    var observed = Sample.observed(
      Sample.running("c", resources: runtime.map { ContainerResources($0) }))
    applied.complete(&observed, of: pod)
    return PodResize.operations(pod, observed, current: ContainerResources(pod))
  }

  @Test func aResizeNeedsNoReportFromTheRuntime() {
    #expect(operations(created: Self.small) == Self.update)
    #expect(operations(created: Self.large, status: Self.small).isEmpty)
  }

  @Test func theRuntimesReportTakesPrecedence() {
    #expect(operations(created: Self.small, runtime: Self.large).isEmpty)
    #expect(operations(status: Self.small, runtime: Self.large).isEmpty)
  }

  @Test func aRestartedKubeletUpdatesOnlyPodsWhoseSpecHasChanged() {
    #expect(operations(generation: 1).isEmpty)
    #expect(operations() == Self.update)
    #expect(operations(status: Self.small).last == Self.update.last)
  }
}
