import JSONDocument
import KubernetesAPI
import MetricFamilies

// What the server tells Prometheus.
extension RequestDispatcher {
  func answerFigures() async -> APIResponse {
    Self.figures(
      [Self.build] + storedObjects + metrics.families(limiter: limiter) + flowControl.families
        + (await serverMetrics()))
  }

  static func figures(_ families: [MetricFamily]) -> APIResponse {
    APIResponse(
      contentType: "text/plain; version=0.0.4; charset=utf-8",
      bytes: Array(MetricFamily.text(families).utf8))
  }

  private static let build: MetricFamily = {
    func text(_ name: String) -> String { Discovery.version[name]?.stringValue ?? "" }
    var family = MetricFamily("kubernetes_build_info", .gauge, "Server version; the value is always 1.")
    family.add(
      1,
      [
        "git_version": text("gitVersion"), "major": text("major"), "minor": text("minor"),
        "platform": text("platform"),
      ])
    return family
  }()

  /// How many objects there are of each kind, under the metric's older name too.
  private var storedObjects: [MetricFamily] {
    let help = "Objects in the store, by resource."
    var objects = MetricFamily("apiserver_resource_objects", .gauge, help)
    var older = MetricFamily("apiserver_storage_objects", .gauge, help)
    let reader = registry.store.current()
    let resources = registry.catalogue.resources + registry.customResources.current().resources
    for info in resources
    where info.gvr == info.storageGVR && ["create", "list"].allSatisfy(info.verbs.contains) {
      let prefix = registry.prefix(info, namespace: nil)
      let count = reader.count(from: prefix, to: prefix.prefixEnd)
      objects.add(count, ["group": info.group, "resource": info.resource])
      older.add(count, ["resource": info.groupResource])
    }
    return [objects, older]
  }
}
