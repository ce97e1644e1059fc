import ClusterFork
import KubernetesCore

extension ChangedObjects {
  private static let quotas: GroupVersionResource = GroupVersionResource(resource: "resourcequotas")
  private static let limits: GroupVersionResource = GroupVersionResource(resource: "limitranges")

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
      Workload.resources.contains { change.subject.isOne(of: $0) }
        || change.subject.isOne(of: .nodes, .services, .persistentVolumeClaims)
        || (change.subject.isOne(of: .configMaps, .secrets) && change.isRemoved)
    }
    if affectsPods { need([.pods], "which pods are affected") }
    if self[.pods].contains(where: { $0.after != nil && $0.after?.meta.uid != $0.before?.meta.uid })
    {
      need([.nodes], "whether the new pods fit")
      if !outcome.after.objects(.persistentVolumeClaims, namespace: nil).isEmpty {
        need([.persistentVolumes], "whether the new pods fit")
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
    return Set(outcome.unreadable).compactMap { resource in
      needs[resource].map {
        Finding(
          .unknown, .unreadable, Subject(resource: resource, namespace: "", name: ""),
          "you may not list them, so the plan cannot tell \($0)")
      }
    }
  }
}
