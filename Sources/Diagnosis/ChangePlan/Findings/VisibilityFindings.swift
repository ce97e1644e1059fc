import ClusterFork
import KubernetesCore

extension ChangedObjects {
  private static let quotas: GroupVersionResource = GroupVersionResource(resource: "resourcequotas")
  private static let limits: GroupVersionResource = GroupVersionResource(resource: "limitranges")
  private static let fit: String = "whether the new pods fit"

  /// The resources that the caller may not list although the verdict depends on them.
  var visibilityFindings: [Finding] {
    guard !outcome.unreadable.isEmpty else { return [] }
    var needs: [String: String] = [:]
    func need(_ resources: [GroupVersionResource], _ question: String) {
      for resource in resources where needs[resource.description] == nil {
        needs[resource.description] = question
      }
    }
    let written = all.filter(\.isWrittenByClient)
    for change in written { needs[change.subject.resource] = "what the change overwrites" }
    if written.contains(where: { $0.subject.isOne(of: .deployments) }) {
      need([.replicaSets], "which pods are replaced")
    }
    let affectsPods = written.contains { change in
      WorkloadCounts.resources.contains { change.subject.isOne(of: $0) }
        || change.subject.isOne(of: .nodes, .services, .persistentVolumeClaims)
        || (change.subject.isOne(of: .configMaps, .secrets) && change.isRemoved)
    }
    if affectsPods { need([.pods], "which pods are affected") }
    let started = self[.pods].filter { $0.after?.meta.uid != $0.before?.meta.uid }
      .compactMap { $0.after.map(CoreV1.Pod.init) }
    if !started.isEmpty {
      need([.nodes], Self.fit)
      if started.contains(where: { !ClaimFacts.claims(of: $0.json).isEmpty }) {
        need([.persistentVolumes], Self.fit)
      }
      need([Self.quotas, Self.limits], "whether the new pods are admitted")
    }
    if self[.pods].contains(where: \.isDeleted) || !self[.services].isEmpty {
      need([.services, .endpointSlices], "whether Services keep their endpoints")
    }
    if outcome.writes.contains(where: { $0.provenance.subresource == "eviction" }) {
      need([.podDisruptionBudgets], "whether the evictions are allowed")
    }
    if self[.namespaces].contains(where: \.isDeleted) {
      let clusterScoped = Set(BuiltInResources.all.filter { !$0.namespaced }.map(\.groupResource))
      for resource in outcome.unreadable where !clusterScoped.contains(resource) {
        needs[resource] = "what the deleted namespace holds"
      }
    }
    for definition in written where definition.isDeleted {
      guard definition.subject.resource.hasPrefix("customresourcedefinitions.") else { continue }
      needs[definition.subject.name] = "which objects go with the deleted CRD"
    }
    // kubectl lists CRDs only to validate.
    let selected = outcome.listedByClient.filter {
      !outcome.coverage.includesSome(of: $0) && !$0.hasPrefix("customresourcedefinitions.")
    }
    for resource in selected { needs[resource] = "which of them the command selects" }
    let namespaces = Set(written.map(\.subject.namespace))
    return Set(outcome.unreadable).filter { resource in
      selected.contains(resource)
        || namespaces.contains {
          !outcome.coverage.includes(Subject(resource: resource, namespace: $0, name: ""))
        }
    }.compactMap { resource in
      needs[resource].map { question in
        let hasFailed = outcome.failedLists.contains(resource)
        let isOrdinary = !hasFailed && question == Self.fit && havePrecedent(started)
        return Finding(
          isOrdinary ? .warning : .unknown, .unreadable,
          Subject(resource: resource, namespace: "", name: ""),
          (hasFailed ? "they cannot be listed" : "you may not list them")
            + ", so the plan cannot tell \(question)"
            + (isOrdinary ? "; each needs little more than a pod that is running" : ""))
      }
    }
  }
}
