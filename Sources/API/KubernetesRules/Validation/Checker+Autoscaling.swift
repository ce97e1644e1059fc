import JSONDocument
import KubernetesCore

extension Validation.Checker {
  /// A HorizontalPodAutoscaler in terms of v2, in which upstream judges either version.
  mutating func horizontalPodAutoscaler() {
    let spec = object["spec"]
    let metrics = spec?["metrics"]?.arrayValue ?? []
    let minimum = spec?["minReplicas"]?.intValue
    if let minimum, minimum < 1 {
      add(
        .invalid("spec.minReplicas", .int(minimum), "must be greater than or equal to 1"))
    }
    let maximum = spec?["maxReplicas"]?.intValue ?? 0
    if maximum < 1 { add(.required("spec.maxReplicas", "must be set and greater than 0")) }
    if let minimum, maximum < minimum {
      add(
        .invalid(
          "spec.maxReplicas", .int(maximum), "must be greater than or equal to `minReplicas`"))
    }
    scaleTarget(spec?["scaleTargetRef"], "spec.scaleTargetRef")
    for (index, metric) in metrics.enumerated() {
      self.metric(metric, "spec.metrics[\(index)]")
    }
    if minimum == 0,
      !metrics.contains(where: { $0["type"] == "Object" || $0["type"] == "External" })
    {
      add(
        .forbidden(
          "spec.metrics",
          "must specify at least one Object or External metric to support scaling to zero replicas")
      )
    }
    for direction in ["scaleUp", "scaleDown"] {
      scalingRules(spec?["behavior"]?[direction], "spec.behavior.\(direction)")
    }
  }

  private mutating func scaleTarget(_ reference: JSONValue?, _ field: String) {
    for key in ["kind", "name"] {
      requiredName(reference?[key], "\(field).\(key)", NameRules.pathSegment)
    }
    let version = reference?["apiVersion"]?.stringValue ?? ""
    let isGroupless = version.hasPrefix("/") || !version.contains("/")
    if version.split(separator: "/", omittingEmptySubsequences: false).count > 2 {
      add(
        .invalid(
          "\(field).apiVersion", .string(version), "unexpected GroupVersion string: \(version)"))
    } else if field == "spec.scaleTargetRef", version.isEmpty {
      add(
        .invalid("\(field).apiVersion", .string(version), "apiVersion must specify API group"))
    } else if field == "spec.scaleTargetRef", isGroupless,
      reference?["kind"] != "ReplicationController"
    {
      add(
        .invalid("\(field).apiVersion", .string(version), "apiVersion must specify API group"))
    }
  }

  /// Kinds of metrics: the `type`, and the member that describes it. In the order in which upstream
  /// looks for them: it judges the first that is there.
  private static let metricSources = [
    ("Object", "object"), ("External", "external"), ("Pods", "pods"), ("Resource", "resource"),
    ("ContainerResource", "containerResource"),
  ]

  private mutating func metric(_ metric: JSONValue, _ field: String) {
    let type = metric["type"]?.stringValue ?? ""
    required(.string(type), "\(field).type", "must specify a metric source type")
    let member = Self.metricSources.first { $0.0 == type }?.1
    let unknown = FieldError.notSupported(
      "\(field).type", .string(type), Self.metricSources.map(\.0))
    if member == nil { add(unknown) }
    let present = Self.metricSources.filter { metric[$0.1] != nil }
    if let (type, member) = present.first, let source = metric[member] {
      metricSource(source, type: type, "\(field).\(member)")
    }
    if let member {
      if metric[member] == nil {
        add(
          .required(
            "\(field).\(member)", "must populate information for the given metric source"))
      }
    } else {
      // Once more, as no source is of such a type.
      add(unknown)
    }
    // A single source of another type is only known by the one that is missing.
    guard present.count > 1 else { return }
    for (_, other) in present where other != member {
      add(
        .forbidden("\(field).\(other)", "must populate the given metric source only"))
    }
  }

  private mutating func metricSource(_ source: JSONValue, type: String, _ field: String) {
    let target = source["target"]
    switch type {
    case "Resource", "ContainerResource":
      let name = source["name"]?.stringValue ?? ""
      let isNamed = required(.string(name), "\(field).name", "must specify a resource name")
      if type == "ContainerResource" {
        if isNamed { containerResourceName(name, "\(field).name") }
        let container = source["container"]?.stringValue ?? ""
        if required(.string(container), "\(field).container", "must specify a container") {
          add(NameRules.dns1123Label(container), "\(field).container", .string(container))
        }
      }
      metricTarget(target, "\(field).target")
      if target?["averageUtilization"] == nil, target?["averageValue"] == nil {
        add(
          .required(
            "\(field).target.averageUtilization",
            "must set either a target raw value or a target utilization"))
      }
      if target?["averageUtilization"] != nil, target?["averageValue"] != nil {
        add(
          .forbidden(
            "\(field).target.averageValue",
            "may not set both a target raw value and a target utilization"))
      }
    case "Pods":
      metricIdentifier(source["metric"], "\(field).metric")
      metricTarget(target, "\(field).target")
      if target?["averageValue"] == nil {
        add(
          .required(
            "\(field).target.averageValue", "must specify a positive target averageValue"))
      }
    case "Object":
      scaleTarget(source["describedObject"], "\(field).describedObject")
      metricIdentifier(source["metric"], "\(field).metric")
      metricTarget(target, "\(field).target")
      if target?["value"] == nil, target?["averageValue"] == nil {
        add(
          .required(
            "\(field).target.averageValue", "must set either a target value or averageValue"))
      }
    default:
      metricIdentifier(source["metric"], "\(field).metric")
      metricTarget(target, "\(field).target")
      if target?["value"] == nil, target?["averageValue"] == nil {
        add(
          .required(
            "\(field).target.averageValue",
            "must set either a target value for metric or a per-pod target"))
      }
      if target?["value"] != nil, target?["averageValue"] != nil {
        add(
          .forbidden(
            "\(field).target.value",
            "may not set both a target value for metric and a per-pod target"))
      }
    }
  }

  private mutating func metricIdentifier(_ metric: JSONValue?, _ field: String) {
    let name = metric?["name"]?.stringValue ?? ""
    if required(.string(name), "\(field).name", "must specify a metric name") {
      add(NameRules.pathSegment(name), "\(field).name", .string(name))
    }
  }

  private mutating func metricTarget(_ target: JSONValue?, _ field: String) {
    let type = target?["type"]?.stringValue ?? ""
    required(.string(type), "\(field).type", "must specify a metric target type")
    if !["Utilization", "Value", "AverageValue"].contains(type) {
      add(
        .invalid(
          "\(field).type", .string(type), "must be either Utilization, Value, or AverageValue"))
    }
    for key in ["value", "averageValue"] {
      if let amount = target?[key], let quantity = amount.quantity, quantity <= .zero {
        add(.invalid("\(field).\(key)", amount, "must be positive"))
      }
    }
    if let percentage = target?["averageUtilization"]?.intValue, percentage < 1 {
      add(
        .invalid("\(field).averageUtilization", .int(percentage), "must be greater than 0"))
    }
  }

  private mutating func scalingRules(_ rules: JSONValue?, _ field: String) {
    guard let rules else { return }
    if let window = rules["stabilizationWindowSeconds"]?.intValue {
      let bound = window < 0 ? "greater than or equal to zero" : "less than or equal to 3600"
      if !(0...3600).contains(window) {
        add(.invalid("\(field).stabilizationWindowSeconds", .int(window), "must be \(bound)"))
      }
    }
    oneOf(rules["selectPolicy"], "\(field).selectPolicy", ["Max", "Min", "Disabled"])
    let policies = rules["policies"]?.arrayValue ?? []
    if policies.isEmpty {
      add(.required("\(field).policies", "must specify at least one Policy"))
    }
    for (index, policy) in policies.enumerated() {
      let place = "\(field).policies[\(index)]"
      oneOf(policy["type"] ?? "", "\(place).type", ["Percent", "Pods"])
      for key in ["value", "periodSeconds"] where (policy[key]?.intValue ?? 0) <= 0 {
        add(.invalid("\(place).\(key)", policy[key] ?? 0, "must be greater than zero"))
      }
      if let period = policy["periodSeconds"]?.intValue, period > 1800 {
        add(
          .invalid(
            "\(place).periodSeconds", .int(period), "must be less than or equal to 1800"))
      }
    }
    if let tolerance = rules["tolerance"], tolerance.quantity?.isNegative == true {
      add(
        .invalid("\(field).tolerance", tolerance, "must be greater than or equal to 0"))
    }
  }
}
