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
          "the move does not carry over \(listed(item.objects)); see the tasks"))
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
        guard
          let entry = Self.userEntries(of: meta).first(where: { removed.contains($0.apiVersion) })
        else { continue }
        findings.append(
          Finding(
            .unknown, .invalid, Subject(resource, namespace: meta.namespace, name: meta.name),
            "\(entry.manager) wrote it as \(entry.apiVersion), which is removed; apply it or upgrade "
              + "its release with \(resource.apiVersion) before the move"))
      }
    }
  }
}
