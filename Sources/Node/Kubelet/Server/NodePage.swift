import MetricFamilies

/// What the agent tells of its node, besides what containers put out.
enum NodePage: Sendable, Hashable {
  /// `/stats/summary`; short: processor time and memory alone.
  case summary(isShort: Bool)
  /// `/metrics/resource`
  case resourceMetrics
  /// `/metrics/cadvisor`
  case containerMetrics
  /// `/metrics/probes`
  case probeMetrics
  /// `/metrics`, of one component or of all
  case agentMetrics(component: String?)
  /// `/configz`
  case configuration
  /// `/pods`
  case pods
  /// `/runningpods/`
  case runningPods

  /// Nil where there is no such page.
  init?(_ request: KubeletRequest) {
    switch request.path {
    case ["stats", "summary"]:
      self = .summary(
        isShort: ["true", "1"].contains(request.parameters["only_cpu_and_memory"] ?? ""))
    case ["metrics", "resource"]: self = .resourceMetrics
    case ["metrics", "cadvisor"]: self = .containerMetrics
    case ["metrics", "probes"]: self = .probeMetrics
    case ["metrics"]: self = .agentMetrics(component: request.parameters[MetricSources.parameter])
    case ["configz"]: self = .configuration
    case ["pods"]: self = .pods
    case ["runningpods"]: self = .runningPods
    default: return nil
    }
  }

  var contentType: String {
    switch self {
    case .resourceMetrics, .containerMetrics, .probeMetrics, .agentMetrics:
      "text/plain; version=0.0.4; charset=utf-8"
    default: "application/json"
    }
  }
}
