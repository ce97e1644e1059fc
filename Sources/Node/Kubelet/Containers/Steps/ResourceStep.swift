import ContainerRuntime
import KubernetesCore

/// Sets the container's CPU, memory, swap and huge page limits, and its OOM score.
struct ResourceStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    let (container, facts) = (context.container, context.node.facts)
    var resources = LinuxContainerResources(ContainerResources(container))
    resources.oomScoreAdj = OOMScore.adjustment(
      container, context.pod, capacityBytes: facts.memoryBytes)
    if PodCgroup.isUnified {
      // The OOM killer ends the whole container, not one of its processes.
      resources.unified["memory.oom.group"] = "1"
    }
    resources.hugepageLimits = Self.hugePageLimits(
      container, context.pod, pageSizes: facts.hugePages.keys.sorted())
    config.linux.resources = resources
    config.annotations[RuntimeLabel.memoryRequest] = String(container.memoryRequestBytes)
  }

  /// Returns a limit for every page size of the node: the container's, the pod's, or 0.
  static func hugePageLimits(
    _ container: PodSpecification.Container, _ pod: PodSpecification, pageSizes: [Int64]
  ) -> [Runtime_V1_HugepageLimit] {
    let amounts = HugePages.amounts(in: pod.view.spec.resources.limits)
      .merging(HugePages.amounts(in: container.view.resources.limits)) { $1 }
    return pageSizes.map { size in
      var limit = Runtime_V1_HugepageLimit()
      limit.pageSize = HugePages.cgroupName(pageBytes: size)
      limit.limit = UInt64(clamping: amounts[size] ?? 0)
      return limit
    }
  }
}
