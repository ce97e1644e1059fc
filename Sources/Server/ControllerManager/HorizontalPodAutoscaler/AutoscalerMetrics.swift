import JSONDocument
import KubernetesClient
import KubernetesCore

/// Evaluates the metrics of an autoscaler, with what the metrics APIs say.
///
/// `metrics.k8s.io` is the cluster's own unless somebody has installed another server for it;
/// `custom.metrics.k8s.io` and `external.metrics.k8s.io` are there only with such a server.
struct AutoscalerMetrics: Sendable {
  let client: any KubernetesClient
  let namespace: String
  /// Of the target's pods, as text.
  let selector: String
  let calculator: ReplicaCalculator

  private typealias Problem = AutoscalerPlanner.Problem

  /// - Parameter object: one entry of `spec.metrics`.
  func evaluate(_ object: JSONValue) async -> AutoscalerPlanner.Metric {
    let type = object["type"]?.stringValue ?? ""
    let member = type.isEmpty ? "" : type.prefix(1).lowercased() + type.dropFirst()
    let source = object[member] ?? [:]
    let target = source["target"] ?? [:]
    let metricName = source.at("metric", "name")?.stringValue ?? ""
    let resource = source["name"]?.stringValue ?? ""
    let name: String
    switch type {
    case "Resource", "ContainerResource":
      name =
        target["averageUtilization"] != nil
        ? "\(resource) \(type == "Resource" ? "" : "container ")resource utilization "
          + "(percentage of request)"
        : "\(resource) \(type == "Resource" ? "" : "container ")resource"
    case "Pods": name = "pods metric \(metricName)"
    case "Object":
      let described = source["describedObject"]
      name =
        "\(described?["kind"]?.stringValue ?? "") metric \(metricName)"
    default: name = "external metric \(metricName)"
    }
    do {
      let proposal: ReplicaCalculator.Proposal
      switch type {
      case "Resource", "ContainerResource":
        proposal = try await ofResource(
          resource, container: source["container"]?.stringValue ?? "", target: target)
      case "Pods": proposal = try await ofPods(source)
      case "Object": proposal = try await ofObject(source)
      case "External": proposal = try await ofExternal(source)
      default: throw ReplicaCalculator.Problem("unknown metric source type \"\(type)\"")
      }
      var status: JSONValue = ["current": proposal.current]
      for key in ["name", "container", "metric", "describedObject"] { status[key] = source[key] }
      return AutoscalerPlanner.Metric(
        name: name, status: ["type": .string(type), member: status],
        result: .success(proposal.replicas))
    } catch {
      let text = error.apiMessage
      return AutoscalerPlanner.Metric(
        name: name, status: nil, result: .failure(problem(type, source, text)))
    }
  }

  /// Why a metric says nothing, in upstream's words and their order.
  private func problem(_ type: String, _ source: JSONValue, _ text: String) -> Problem {
    let resource = source["name"]?.stringValue ?? ""
    let metric = source.at("metric", "name")?.stringValue ?? ""
    let isAverage = source.at("target", "averageValue") != nil
    var problem = Problem(reason: "FailedGet\(type)Metric", message: text)
    switch type {
    case "Resource", "ContainerResource":
      let what = source.at("target", "averageUtilization") == nil ? "usage" : "utilization"
      problem.message = "failed to get \(resource) \(what): \(text)"
      problem.subject =
        type == "Resource"
        ? "\(resource) resource metric value"
        : "\(source["container"]?.stringValue ?? "") container metric value"
    case "Pods":
      problem.message = "unable to get metric \(metric): \(text)"
      problem.subject = "pods metric value"
    case "Object":
      let object = OwnerReference(source["describedObject"] ?? [:])
      problem.message =
        "unable to get metric \(metric): \(object.kind) on \(namespace) \(object.name)/\(text)"
      problem.subject =
        "object metric value" + (isAverage ? ": failed to get \(metric) object metric" : "")
    case "External":
      let selector =
        source.at("metric", "selector").map { GoFormat.text(selector: $0) } ?? "nil"
      problem.message = "unable to get external metric \(namespace)/\(metric)/\(selector): \(text)"
      problem.subject =
        "\(metric) external metric value: failed to get "
        + (isAverage ? "\(metric) external metric" : "external metric \(metric)")
    default: problem.reason = "InvalidMetricSourceType"
    }
    return problem
  }

  /// Reads from an adapter, in the first version that it serves and whose format is known.
  ///
  /// - Parameters:
  ///   - path: The path below the group and version.
  ///   - api: `custom` or `external`.
  ///   - missing: The error message for a group that is not registered.
  private func read(_ path: String, from api: String, versions known: [String], missing: String)
    async throws -> JSONValue
  {
    let group = "\(api).metrics.k8s.io"
    let cause: String
    do {
      let served = try await APIDiscovery(client: client).versions(of: group)
      if let version = served.first(where: known.contains) {
        return try await client.read(path: "/apis/\(group)/\(version)\(path)")
      }
      cause =
        served.isEmpty
        ? missing
        : "\(group) is served only in \(served.joined(separator: ", ")); register an adapter for "
          + known.joined(separator: " or ")
    } catch {
      cause = error.apiMessage
    }
    throw ReplicaCalculator.Problem("unable to fetch metrics from \(api) metrics API: \(cause)")
  }

  private func readCustom(_ path: String) async throws -> JSONValue {
    try await read(
      "/namespaces/\(ResourcePath.encoded(namespace))\(path)", from: "custom",
      versions: ["v1beta2", "v1beta1"],
      missing: "no custom metrics API (custom.metrics.k8s.io) registered")
  }

  private func path(_ start: String, _ query: [(String, String)]) -> String {
    start + ResourcePath.query(query.filter { !$0.1.isEmpty })
  }

  /// `pods.metrics.k8s.io`: what the containers use.
  private func ofResource(_ resource: String, container: String, target: JSONValue) async throws
    -> ReplicaCalculator.Proposal
  {
    let list: JSONValue
    do {
      list = try await client.read(
        path: path(
          "/apis/metrics.k8s.io/v1beta1/namespaces/\(ResourcePath.encoded(namespace))/pods",
          [("labelSelector", selector)]))
    } catch {
      throw ReplicaCalculator.Problem(
        "unable to get metrics for resource \(resource): unable to fetch metrics from resource "
          + "metrics API: \(error.apiMessage)")
    }
    let samples = Self.samples(list, of: resource, container: container)
    guard !samples.isEmpty || calculator.pods.isEmpty else {
      throw ReplicaCalculator.Problem(
        "unable to get metrics for resource \(resource): no metrics returned from resource "
          + "metrics API")
    }
    if let utilization = target["averageUtilization"]?.intValue {
      return try calculator.replicas(
        utilization: max(utilization, 1), of: resource, container: container, samples: samples)
    }
    return try calculator.replicas(
      average: Self.targetValue(target["averageValue"]), isCPU: resource == "cpu", samples: samples)
  }

  /// By the names of pods. A pod of which a container is missing is not counted.
  static func samples(_ list: JSONValue, of resource: String, container: String)
    -> [String: ReplicaCalculator.Sample]
  {
    var samples: [String: ReplicaCalculator.Sample] = [:]
    for pod in list["items"]?.arrayValue ?? [] {
      var sum = Quantity.zero
      var isComplete = false
      for item in pod["containers"]?.arrayValue ?? []
      where container.isEmpty || item["name"]?.stringValue == container {
        guard let usage = item.at("usage", resource)?.stringValue.flatMap(Quantity.init(parsing:))
        else {
          isComplete = false
          break
        }
        sum += usage
        isComplete = true
      }
      guard isComplete else { continue }
      samples[pod.meta.name] = ReplicaCalculator.Sample(
        milliValue: sum.milliValue,
        time: pod["timestamp"]?.stringValue.flatMap { Timestamp(parsing: $0) } ?? .now,
        windowSeconds: GoDuration(parsing: pod["window"]?.stringValue ?? "").map {
          $0.nanoseconds / 1_000_000_000
        } ?? 60)
    }
    return samples
  }

  private func ofPods(_ source: JSONValue) async throws -> ReplicaCalculator.Proposal {
    let name = source.at("metric", "name")?.stringValue ?? ""
    let list = try await readCustom(
      path(
        "/pods/*/" + ResourcePath.encoded(name),
        [
          ("labelSelector", selector),
          ("metricLabelSelector", Self.text(source.at("metric", "selector"))),
        ]))
    var samples: [String: ReplicaCalculator.Sample] = [:]
    for item in list["items"]?.arrayValue ?? [] {
      guard let pod = item.at("describedObject", "name")?.stringValue else { continue }
      samples[pod] = ReplicaCalculator.Sample(
        milliValue: Self.milliValue(item["value"]),
        time: item["timestamp"]?.stringValue.flatMap { Timestamp(parsing: $0) } ?? .now,
        windowSeconds: item["windowSeconds"]?.intValue ?? 60)
    }
    return try calculator.replicas(
      average: Self.targetValue(source.at("target", "averageValue")), isCPU: false,
      samples: samples)
  }

  private func ofObject(_ source: JSONValue) async throws -> ReplicaCalculator.Proposal {
    let described = source["describedObject"] ?? [:]
    let kind = described["kind"]?.stringValue ?? ""
    let name = ResourcePath.encoded(described["name"]?.stringValue ?? "")
    let metric = ResourcePath.encoded(source.at("metric", "name")?.stringValue ?? "")
    let start: String
    let reference = OwnerReference(described)
    if kind == "Namespace", reference.group.isEmpty {
      // The name is ignored, so that an autoscaler cannot read another namespace's metrics.
      start = "/metrics/\(metric)"
    } else {
      guard let resource = try await APIDiscovery(client: client).resource(of: reference) else {
        throw ReplicaCalculator.Problem(
          "unable to fetch metrics from custom metrics API: no matches for kind \"\(kind)\" in "
            + "group \"\(reference.group)\"")
      }
      let qualified = resource.resource + (resource.group.isEmpty ? "" : ".\(resource.group)")
      start = "/\(ResourcePath.encoded(qualified))/\(name)/\(metric)"
    }
    let list = try await readCustom(
      path(start, [("metricLabelSelector", Self.text(source.at("metric", "selector")))]))
    guard let item = list["items"]?.arrayValue?.first else {
      throw ReplicaCalculator.Problem("no metric returned for \(kind) \(name)")
    }
    return value(Self.milliValue(item["value"]), source)
  }

  private func ofExternal(_ source: JSONValue) async throws -> ReplicaCalculator.Proposal {
    let name = source.at("metric", "name")?.stringValue ?? ""
    let list = try await read(
      path(
        "/namespaces/\(ResourcePath.encoded(namespace))/" + ResourcePath.encoded(name),
        [("labelSelector", Self.text(source.at("metric", "selector")))]), from: "external",
      versions: ["v1beta1"],
      missing: "the server could not find the requested resource "
        + "(get \(name).external.metrics.k8s.io)")
    let items = list["items"]?.arrayValue ?? []
    guard !items.isEmpty else {
      throw ReplicaCalculator.Problem("no metrics returned from external metrics API")
    }
    return value(Self.sum(items), source)
  }

  private func value(_ value: Int64, _ source: JSONValue) -> ReplicaCalculator.Proposal {
    let average = source.at("target", "averageValue")
    return calculator.replicas(
      value: value, target: Self.targetValue(average ?? source.at("target", "value")),
      isAverage: average != nil)
  }

  private static func text(_ selector: JSONValue?) -> String {
    selector.map { "\(LabelSelector(object: $0))" } ?? ""
  }

  /// Of several values of one metric, in thousandths.
  static func sum(_ items: [JSONValue]) -> Int64 {
    items.reduce(Quantity.zero) { $0 + amount($1["value"]) }.milliValue
  }

  private static func amount(_ value: JSONValue?) -> Quantity {
    max(value.flatMap { Quantity(parsing: $0.stringValue ?? $0.text) } ?? .zero, .zero)
  }

  private static func milliValue(_ value: JSONValue?) -> Int64 { amount(value).milliValue }

  /// At least a thousandth: values are divided by it.
  private static func targetValue(_ value: JSONValue?) -> Int64 { max(milliValue(value), 1) }
}
