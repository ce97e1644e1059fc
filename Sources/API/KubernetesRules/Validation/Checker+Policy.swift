import JSONDocument
import KubernetesCore
import KubernetesSchema

extension Validation {
  /// The priority classes that every cluster has.
  public static let systemPriorities: [String: Int64] = [
    "system-cluster-critical": 2_000_000_000, "system-node-critical": 2_000_001_000,
  ]
}

extension Validation.Checker {
  mutating func podDisruptionBudget() {
    let spec = object["spec"]
    if spec?["minAvailable"] != nil, spec?["maxUnavailable"] != nil {
      add(
        .invalid(
          "spec", HeldForm.of(spec, "policy.v1.PodDisruptionBudgetSpec"),
          "minAvailable and maxUnavailable cannot be both set"))
    }
    for key in ["minAvailable", "maxUnavailable"] {
      countOrPercent(spec?[key], "spec.\(key)", atMost100: true)
    }
    selector(spec?["selector"], "spec.selector")
    oneOf(
      spec?["unhealthyPodEvictionPolicy"], "spec.unhealthyPodEvictionPolicy",
      ["AlwaysAllow", "IfHealthyBudget"])
  }

  mutating func podDisruptionBudgetStatus() {
    for key in ["disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods"] {
      notNegative(value("status.\(key)"), "status.\(key)")
    }
    conditions()
  }

  /// The highest value of a class that is not upstream's own.
  private static let highestUserPriority: Int64 = 1_000_000_000

  mutating func priorityClass() {
    // What can change afterwards is of no consequence.
    guard isCreate else { return }
    let name = value("metadata.name")?.stringValue ?? ""
    let priority = value("value")?.intValue ?? 0
    if name.hasPrefix("system-") {
      if Validation.systemPriorities[name] != priority {
        let known = Validation.systemPriorities[name] != nil
        add(
          .forbidden(
            "metadata.name",
            "priority class names with 'system-' prefix are reserved for system use only. error: "
              + (known
                ? "value of \(name) PriorityClass must be \(Validation.systemPriorities[name] ?? 0)"
                : "\(name) is not a known system priority class")))
      }
    } else if priority > Self.highestUserPriority {
      add(
        .forbidden(
          "value",
          "maximum allowed value of a user defined priority is \(Self.highestUserPriority)"))
    }
    if object["preemptionPolicy"] == "" {
      add(.required("preemptionPolicy"))
    } else {
      oneOf(
        object["preemptionPolicy"], "preemptionPolicy",
        inOrder: ["PreemptLowerPriority", "Never"])
    }
  }

  mutating func priorityClassUpdate(_ old: JSONValue) {
    if (object["value"] ?? 0) != (old["value"] ?? 0) {
      add(.forbidden("value", "may not be changed in an update."))
    }
    immutable("preemptionPolicy", old["preemptionPolicy"])
  }

  mutating func runtimeClass() {
    requiredName(value("handler"), "handler", NameRules.dns1123Label)
    if let overhead = value("overhead.podFixed") { resources(["limits": overhead], "overhead") }
    if let scheduling = object["scheduling"] {
      labels(scheduling["nodeSelector"], "scheduling.nodeSelector")
      tolerations(scheduling["tolerations"], "scheduling.tolerations")
      var seen: Set<[String]> = []
      for (index, toleration) in (scheduling["tolerations"]?.arrayValue ?? []).enumerated() {
        let words = ["key", "operator", "value", "effect"].map {
          toleration[$0]?.stringValue ?? ""
        }
        if !seen.insert(words).inserted {
          add(.duplicate("scheduling.tolerations[\(index)]", toleration))
        }
      }
    }
  }
}
