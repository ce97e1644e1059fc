import JSONDocument
import KubernetesCore

/// A view of a HelmChart of `helm.cattle.io`.
struct HelmChart: JSONView {
  private static let server: String = "https://%{KUBERNETES_API}%"

  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  /// The chart's archive in base64, which takes precedence over its URL.
  var content: String {
    get { json.at("spec", "chartContent")?.stringValue ?? "" }
    set { json.set(.string(newValue), at: "spec", "chartContent") }
  }

  /// The path of an archive that only k3s's server has.
  ///
  /// It is fetched with the administrator's credentials and stored where the chart's author can
  /// read it, so it must not lead out of `/static`.
  var staticPath: String? {
    let path = url.dropFirst(Self.server.count)
    let isPlain = path.wholeMatch(of: /\/static(\/[A-Za-z0-9_][A-Za-z0-9_.+-]*)+/) != nil
    return needsServer && isPlain ? String(path) : nil
  }

  var needsServer: Bool { content.isEmpty && url.hasPrefix(Self.server) }
  /// The name of the controller that has claimed the chart.
  var controller: String? { json.meta.annotation("helmcharts.cattle.io/managed-by") }

  private var url: String { json.at("spec", "chart")?.stringValue ?? "" }
}

extension Conversion {
  /// The controller copies a chart into a ConfigMap, in base64.
  private static let maximumChartBytes: Int = 750 << 10
  private static let controllerFile: String = "helm-controller.yaml"

  /// Makes HelmCharts independent of k3s, and returns the manifest of their controller by name.
  mutating func convertCharts(original: ObjectSet, options: ImportedCluster.Options) -> [String:
    String]
  {
    let embedded = objects.edit(.helmCharts, as: HelmChart.self) { chart in
      guard let archive = chart.staticPath.flatMap({ options.charts[$0] }),
        archive.count <= Self.maximumChartBytes
      else { return }
      chart.content = Base64.encode(archive)
    }
    report.add(
      .changed, "embedded-charts", embedded.titles,
      "k3s served the archives of these charts, which are now in spec.chartContent. To upgrade "
        + "one, replace that field with spec.repo, spec.chart and spec.version.")
    let charts = objects[.helmCharts]
    report.add(
      .actions, "missing-charts", charts.filter { HelmChart($0).needsServer }.titles,
      "Only k3s serves the archives of these charts, and they could not be read or exceed 750 KiB. "
        + "Set spec.repo, spec.chart and spec.version before you start their controller.")
    let hasController = objects[.deployments].contains { deployment in
      AppsV1.Deployment(deployment).spec.template.spec.containers.contains {
        $0.image.contains("rancher/helm-controller")
      }
    }
    guard !charts.isEmpty, !hasController else { return [:] }
    report.add(
      .actions, "helm-charts", charts.titles,
      "The releases of these HelmCharts keep running. For changes to take effect, start k3s's "
        + "controller after the move: kubectl apply -f \(options.hostDirectory)/\(Self.controllerFile)"
    )
    let jobs = original[.jobs].filter {
      $0.meta.namespace == systemNamespace && $0.meta.label(K3s.chartLabel) != nil
    }
    let manifest = HelmControllerManifest(
      charts: charts.map { HelmChart($0) }, jobs: jobs.map { BatchV1.Job($0) })
    return [Self.controllerFile: manifest.text]
  }
}
