import JSONDocument
import KubernetesClient
import KubernetesCore

/// The objects of a namespace without generated names, addresses, times and the choice of nodes.
struct NamespaceState: Equatable {
  /// One sorted line per object.
  private(set) var lines: [String] = []
  /// The pods that Deployments and StatefulSets want and that are not ready.
  private(set) var missingPods: Int = 0
  private(set) var workloads: Int = 0
  private(set) var pendingPods: Int = 0
  private(set) var endpoints: Int = 0
  private(set) var healthyInBudget: Int = 0
  private(set) var boundVolumes: Int = 0

  init(of namespace: String, client: HTTPSClient) async throws {
    func list(_ resource: GroupVersionResource) async throws -> [JSONValue] {
      let scope = resource == .persistentVolumes ? nil : namespace
      return try await client.list(resource, namespace: scope, options: .init()).items
    }
    func describe(_ spec: CoreV1.PodSpec) -> String {
      let container = spec.containers.first ?? CoreV1.Container()
      return "\(container.image) \(container.resources.json.text) \(spec.nodeSelector.dictionary)"
    }
    for resource in [GroupVersionResource.deployments, .statefulSets, .replicaSets] {
      // The three kinds have these fields in the same place.
      for workload in try await list(resource).map(AppsV1.Deployment.init) {
        let (desired, status) = (workload.spec.replicas ?? 0, workload.status)
        let counts = [desired, status.replicas, status.readyReplicas, status.updatedReplicas]
        lines.append(
          "\(resource) \(describe(workload.spec.template.spec)) \(counts.map { $0 ?? 0 }) "
            + "observed: \(status.observedGeneration == workload.metadata.generation)")
        guard resource != .replicaSets else { continue }
        workloads += 1
        missingPods += Int(max(0, desired - (status.readyReplicas ?? 0)))
      }
    }
    for pod in try await list(.pods).map(CoreV1.Pod.init) {
      lines.append(
        "pod \(pod.metadata.label("app") ?? "") \(describe(pod.spec)) \(pod.status.phase) "
          + "\(pod.condition("PodScheduled")?.reason ?? "") active: \(pod.isActive)")
      if pod.status.phase == "Pending" { pendingPods += 1 }
    }
    endpoints = try await list(.endpointSlices).flatMap { DiscoveryV1.EndpointSlice($0).endpoints }
      .count { $0.conditions.ready == true }
    for budget in try await list(.podDisruptionBudgets).map(PolicyV1.PodDisruptionBudget.init) {
      healthyInBudget += Int(budget.status.currentHealthy ?? 0)
      lines.append("budget allows \(budget.status.disruptionsAllowed ?? 0)")
    }
    for quota in try await list(GroupVersionResource(resource: "resourcequotas")) {
      lines.append("quota uses \(CoreV1.ResourceQuota(quota).status.used.dictionary)")
    }
    for claim in try await list(.persistentVolumeClaims).map(CoreV1.PersistentVolumeClaim.init) {
      lines.append(
        "claim \(claim.metadata.name) \(claim.status.phase) \(claim.metadata.finalizers)")
    }
    for volume in try await list(.persistentVolumes).map(CoreV1.PersistentVolume.init)
    where volume.spec.claimRef.namespace == namespace {
      lines.append("volume of \(volume.spec.claimRef.name) \(volume.status.phase)")
      if volume.status.phase == "Bound" { boundVolumes += 1 }
    }
    lines.sort()
  }
}
