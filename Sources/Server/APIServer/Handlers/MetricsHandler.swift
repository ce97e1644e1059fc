import HTTPServing
import JSONDocument
import KubernetesCore
import MetricFamilies
import Synchronization

extension APIServer {
  /// Adds the metrics of a component that runs in this process to `/metrics`.
  public func serveMetrics(of component: String, from source: @escaping MetricSources.Source) {
    dispatcher.handlers.metrics.components.sources.withLock { $0[component] = source }
  }
}

/// Serves Prometheus metrics.
struct MetricsHandler: Sendable {
  final class Components: Sendable {
    let sources: Mutex<MetricSources> = Mutex(MetricSources())
  }

  let registry: Registry
  let requests: Metrics
  let health: HealthFigures
  let limiter: RequestLimiter
  let flowControl: FlowControl
  /// The metrics of the embedding process.
  let serverMetrics: @Sendable () async -> [MetricFamily]
  /// The other components of the process, which start after the API server.
  let components: Components = Components()

  /// - Throws: 404 if the `component` parameter names no component of this process.
  func all(_ request: PathRequest) async throws(APIStatus) -> HTTPResponse {
    var sources = components.sources.withLock { $0 }
    sources["apiserver"] = { await own() }
    do {
      return Self.response(
        try await sources.families(of: request.http.query[MetricSources.parameter]))
    } catch {
      throw APIStatus(code: 404, reason: "NotFound", message: error.description)
    }
  }

  private func own() async -> [MetricFamily] {
    [Self.build] + storedObjects + requests.families(limiter: limiter) + flowControl.families
      + (await serverMetrics())
  }

  func serviceLevelIndicators(_ request: PathRequest) -> HTTPResponse {
    Self.response([health.results, health.counts])
  }

  private static func response(_ families: [MetricFamily]) -> HTTPResponse {
    HTTPResponse(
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

  /// Object counts by resource, under the metric's older name too.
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
