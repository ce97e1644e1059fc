import JSONDocument
import KubernetesCore

/// The API `metrics.k8s.io`: what nodes and pods use, as `kubectl top` and autoscalers read it. Pure.
///
/// It is served here unless an APIService names another server for it.
enum ResourceMetricsAPI {
  static let group = "metrics.k8s.io"
  static let version = "v1beta1"
  static let serviceName = "\(version).\(group)"

  /// The registration in effect without an APIService. It is not stored, because Helm does not
  /// install a chart over an existing object.
  static let defaultAPIService: JSONValue = [
    "metadata": ["name": .string(serviceName)],
    "spec": ["groupPriorityMinimum": 100, "versionPriority": 100],
  ]

  /// Its APIResourceList.
  static let resources: JSONValue = [
    "kind": "APIResourceList", "apiVersion": "v1",
    "groupVersion": .string("\(group)/\(version)"),
    "resources": [
      [
        "name": "nodes", "singularName": "", "namespaced": false, "kind": "NodeMetrics",
        "verbs": ["get", "list"],
      ],
      [
        "name": "pods", "singularName": "", "namespaced": true, "kind": "PodMetrics",
        "verbs": ["get", "list"],
      ],
    ],
  ]

  /// - Parameters:
  ///   - summary: what the node's agent says at `/stats/summary`.
  /// - Returns: nil where it has not measured long enough.
  static func metrics(ofNode node: JSONValue, _ summary: NodeSummary, now: String) -> JSONValue? {
    guard let stats = summary.node, let usage = usage(stats) else { return nil }
    return object("NodeMetrics", node, stats, now: now, ["usage": usage])
  }

  /// Nil where the pod does not run there, or was not measured long enough.
  static func metrics(ofPod pod: JSONValue, _ summary: NodeSummary, now: String) -> JSONValue? {
    guard let stats = summary.pods[pod.meta.uid] else { return nil }
    var containers: [JSONValue] = []
    for container in stats["containers"]?.arrayValue ?? [] {
      // A partial sum would mislead autoscalers.
      guard let usage = usage(container) else { return nil }
      containers.append(["name": container["name"] ?? "", "usage": usage])
    }
    guard !containers.isEmpty else { return nil }
    return object("PodMetrics", pod, stats, now: now, ["containers": .array(containers)])
  }

  static func list(_ kind: String, _ items: [JSONValue]) -> JSONValue {
    [
      "kind": .string(kind + "List"), "apiVersion": .string("\(group)/\(version)"),
      "metadata": [:], "items": .array(items),
    ]
  }

  private static func usage(_ stats: JSONValue) -> JSONValue? {
    guard let cores = stats.at("cpu", "usageNanoCores")?.intValue,
      let bytes = stats.at("memory", "workingSetBytes")?.intValue
    else { return nil }
    return ["cpu": .string("\(cores)n"), "memory": .string("\(bytes / 1024)Ki")]
  }

  private static func object(
    _ kind: String, _ source: JSONValue, _ stats: JSONValue, now: String, _ members: JSONObject
  ) -> JSONValue {
    var metadata: JSONValue = ["name": .string(source.meta.name), "creationTimestamp": .string(now)]
    for key in ["namespace", "labels"] { metadata[key] = source.at("metadata", key) }
    let window = stats.at("cpu", "windowSeconds")?.intValue ?? 0
    var object: JSONValue = [
      "kind": .string(kind), "apiVersion": .string("\(group)/\(version)"), "metadata": metadata,
      "timestamp": stats.at("cpu", "time") ?? .string(now), "window": .string("\(window)s"),
    ]
    for (key, value) in members { object[key] = value }
    return object
  }
}
