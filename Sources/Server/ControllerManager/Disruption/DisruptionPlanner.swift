import JSONDocument
import KubernetesClient
import KubernetesCore

/// How many pods of a PodDisruptionBudget may go. Pure.
struct DisruptionPlanner {
  /// After this an eviction is believed to have come to nothing; upstream's DeletionTimeout.
  static let evictionSeconds: Int64 = 120

  let budget: JSONValue
  /// Those that it selects.
  let pods: [JSONValue]
  /// How many pods their owners ask for; of no account unless `needsScale` says so.
  let scale: Int
  let now: Timestamp

  /// Whether it counts what is missing, or shares of the whole.
  static func needsScale(_ budget: JSONValue) -> Bool {
    if IntOrString(budget.at("spec", "maxUnavailable")) != nil { return true }
    if case .string = IntOrString(budget.at("spec", "minAvailable")) { return true }
    return false
  }

  /// What a pod's event says where it is in several budgets; nil: it is not.
  static func rivalry(over pod: JSONValue, among budgets: [String]) -> String? {
    guard budgets.count > 1, let first = budgets.min() else { return nil }
    return "Pod \"\(pod.meta.namespace)\"/\"\(pod.meta.name)\" matches multiple "
      + "PodDisruptionBudgets.  Chose \"\(first)\" arbitrarily."
  }

  /// The status where nobody can tell how many pods there should be: none of them may go. Nil: it says
  /// so already.
  static func failure(of budget: JSONValue, _ message: String, now: Timestamp) -> JSONValue? {
    let old = budget["status"] ?? [:]
    var status = old
    status["disruptionsAllowed"] = 0
    status["conditions"] = conditions(of: budget, "SyncFailed", message, now: now)
    return status == old ? nil : status
  }

  /// The new status, or nil where it says so already, and when to look again though nothing happens.
  func plan() -> (status: JSONValue?, waitMilliseconds: Int64?) {
    let (expected, desired) = wanted()
    var disrupted: [(String, JSONValue)] = []
    var wait: Int64?
    let staying = Dictionary(
      pods.filter { CoreV1.Pod($0).isActive }.map { ($0.meta.name, $0) },
      uniquingKeysWith: { first, _ in first })
    for (name, value) in budget.at("status", "disruptedPods")?.objectValue ?? [:] {
      guard staying[name] != nil,
        let time = value.stringValue.flatMap({ Timestamp(parsing: $0) }),
        let rest = Deadline(seconds: Self.evictionSeconds, after: time)
          .remainingMilliseconds(at: now)
      else { continue }
      disrupted.append((name, value))
      wait = min(wait ?? rest, rest)
    }
    let leaving = Set(disrupted.map(\.0))
    let healthy = staying.count { !leaving.contains($0.key) && CoreV1.Pod($0.value).isReady }
    let allowed = expected > 0 ? max(0, healthy - desired) : 0
    let old = budget["status"] ?? [:]
    var status = old
    status["disruptedPods"] = disrupted.isEmpty ? nil : .object(JSONObject(disrupted))
    status["disruptionsAllowed"] = JSONValue(allowed)
    status["currentHealthy"] = JSONValue(healthy)
    status["desiredHealthy"] = JSONValue(desired)
    status["expectedPods"] = JSONValue(expected)
    status["observedGeneration"] = .int(budget.meta.generation)
    status["conditions"] = Self.conditions(
      of: budget, allowed > 0 ? "SufficientPods" : "InsufficientPods", "", now: now)
    return (status == old ? nil : status, wait)
  }

  private static func conditions(
    of budget: JSONValue, _ reason: String, _ message: String, now: Timestamp
  ) -> JSONValue {
    var conditions = budget.at("status", "conditions")?.arrayValue ?? []
    var condition: JSONValue = [
      "type": "DisruptionAllowed", "status": reason == "SufficientPods" ? "True" : "False",
      "reason": .string(reason), "message": .string(message),
      "observedGeneration": .int(budget.meta.generation),
    ]
    // A failed sync has not observed the generation.
    if reason == "SyncFailed" {
      condition["observedGeneration"] = budget.at("status", "observedGeneration")
    }
    if let position = conditions.firstIndex(where: { $0["type"] == "DisruptionAllowed" }) {
      let before = conditions[position]
      condition["lastTransitionTime"] =
        before["status"] == condition["status"]
        ? before["lastTransitionTime"] : .string(now.rfc3339())
      conditions[position] = condition
    } else {
      condition["lastTransitionTime"] = .string(now.rfc3339())
      conditions.append(condition)
    }
    return .array(conditions)
  }

  private func wanted() -> (expected: Int, desired: Int) {
    if let unavailable = IntOrString(budget.at("spec", "maxUnavailable")) {
      return (scale, max(0, scale - (unavailable.scaled(of: scale, roundUp: true) ?? 0)))
    }
    guard let available = IntOrString(budget.at("spec", "minAvailable")) else { return (0, 0) }
    if case .int(let number) = available { return (pods.count, Int(number)) }
    return (scale, available.scaled(of: scale, roundUp: true) ?? 0)
  }
}
