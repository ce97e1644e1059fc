import ClusterChecks
import JSONDocument
import KubernetesCore

// The findings that need no fork.
extension Conversion {
  /// The tasks without which something may stop working, by ID.
  private static let riskyTasks: [String: (kind: Finding.Kind, subject: Subject)] = [
    "corefile": (
      .nameUnresolved, Subject(.configMaps, namespace: systemNamespace, name: "coredns")
    ),
    "runtime-classes": (
      .containerInvalid, Subject(resource: "runtimeclasses.node.k8s.io", namespace: "", name: "")
    ),
    "server-flags": (.permissionLost, Subject(.services, namespace: "default", name: "kubernetes")),
    "missing-charts": (.referenceMissing, Subject(.helmCharts)),
  ]

  mutating func findRiskyTasks() {
    for item in report.items {
      guard let (kind, subject) = Self.riskyTasks[item.id] else { continue }
      findings.append(
        Finding(
          .unknown, kind, subject, count: item.objects.count,
          "the move needs your work for \(listed(item.objects)); see To do"))
    }
  }

  /// Finds the objects whose manifests use an API version that the source serves and Taffrail lacks.
  mutating func findRemovedVersions(served: Set<GroupVersionResource>) {
    for resource in objects.resources where BuiltInResources.resource(resource) != nil {
      let removed = served.filter {
        $0.description == resource.description && BuiltInResources.resource($0) == nil
      }
      .map(\.apiVersion)
      guard !removed.isEmpty else { continue }
      for meta in objects[resource].map(\.meta) {
        // A client-side apply in a newer version leaves the old entry.
        let applied = meta.annotation("kubectl.kubernetes.io/last-applied-configuration")
          .flatMap { try? JSONValue(parsing: $0) }?["apiVersion"]?.stringValue
        if let applied, !removed.contains(applied) { continue }
        guard
          let entry = Self.userEntries(of: meta).first(where: { removed.contains($0.apiVersion) })
        else { continue }
        findings.append(
          Finding(
            .unknown, .invalid, Subject(resource, namespace: meta.namespace, name: meta.name),
            "\(entry.manager) wrote it as \(entry.apiVersion), which is removed; if its manifest or "
              + "`helm get manifest` still has that, deploy \(resource.apiVersion) before the move")
        )
      }
    }
  }
}
