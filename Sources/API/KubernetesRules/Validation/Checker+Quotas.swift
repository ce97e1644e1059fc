import JSONDocument
import KubernetesCore
import KubernetesSchema

extension Validation.Checker {
  static let quotaScopes: Set<String> = [
    "Terminating", "NotTerminating", "BestEffort", "NotBestEffort", "PriorityClass",
    "CrossNamespacePodAffinity", "VolumeAttributesClass",
  ]
  private static let conflictingScopes = [
    ["BestEffort", "NotBestEffort"], ["Terminating", "NotTerminating"],
  ]
  /// What pods compute with, of which scopes can choose some.
  private static let computeResources: Set<String> = [
    "cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory",
  ]
  private static let quotaResources = computeResources.union(countedResources).union([
    "requests.storage", "ephemeral-storage", "requests.ephemeral-storage",
    "limits.ephemeral-storage",
  ])

  static func isStandardQuota(_ name: String) -> Bool {
    quotaResources.contains(name) || name.hasPrefix("hugepages-")
      || name.hasPrefix("requests.hugepages-")
  }

  mutating func resourceQuota() {
    let hard = value("spec.hard")?.objectValue ?? [:]
    quotaAmounts(hard, "spec.hard")
    quotaScopes(
      object["spec"]?.texts("scopes") ?? [], over: hard, "spec.scopes", value("spec.scopes"))
    let field = "spec.scopeSelector.matchExpressions"
    let rules = value(field)?.arrayValue ?? []
    quotaScopes(
      rules.map { $0["scopeName"]?.stringValue ?? "" }, over: hard, field,
      HeldForm.of(value("spec.scopeSelector"), "core.v1.ScopeSelector"), rules: rules)
  }

  /// - Parameters:
  ///   - shown: what messages show of the scopes.
  ///   - rules: those of a selector, each of which names a scope.
  private mutating func quotaScopes(
    _ scopes: [String], over hard: JSONObject, _ field: String, _ shown: JSONValue?,
    rules: [JSONValue] = []
  ) {
    for (index, scope) in scopes.enumerated() {
      if !Self.quotaScopes.contains(scope) {
        // A selector has them one by one.
        add(
          field == "spec.scopes"
            ? .invalid(field, shown, "unsupported scope")
            : .invalid("\(field).scopeName", .string(scope), "unsupported scope"))
      }
      for name in hard.keys where Self.isStandardQuota(name) && !Self.isAllowed(name, in: scope) {
        add(.invalid(field, shown, "unsupported scope applied to resource"))
      }
      if rules.indices.contains(index) { scopeRule(rules[index], field) }
    }
    for pair in Self.conflictingScopes where Set(scopes).isSuperset(of: pair) {
      add(.invalid(field, shown, "conflicting scopes"))
    }
  }

  private mutating func scopeRule(_ rule: JSONValue, _ field: String) {
    let scope = rule["scopeName"]?.stringValue ?? ""
    let word = rule["operator"] ?? ""
    let values = rule["values"]?.arrayValue ?? []
    // Only these say of what they are; the others are or are not.
    let isNamed = ["PriorityClass", "VolumeAttributesClass"].contains(scope)
    if Self.quotaScopes.contains(scope), !isNamed, word != "Exists" {
      add(
        .invalid(
          "\(field).operator", word,
          "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, "
            + "ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, "
            + "ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity"))
    }
    switch word {
    case "In", "NotIn":
      guard values.isEmpty else { return }
      add(
        .required(
          "\(field).values",
          "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector"))
    case "Exists", "DoesNotExist":
      guard !values.isEmpty else { return }
      add(
        .invalid(
          "\(field).values", .array(values),
          "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector"))
    default: add(.invalid("\(field).operator", word, "not a valid selector operator"))
    }
  }

  mutating func resourceQuotaStatus() {
    for key in ["hard", "used"] {
      quotaAmounts(value("status.\(key)")?.objectValue ?? [:], "status.\(key)")
    }
  }

  private mutating func quotaAmounts(_ amounts: JSONObject, _ field: String) {
    for (name, amount) in amounts {
      let place = "\(field)[\(name)]"
      resourceName(name, place)
      if !name.contains("/"), !Self.isStandardQuota(name) {
        add(.invalid(place, .string(name), "must be a standard resource for quota"))
      }
      self.amount(amount, of: name, place)
    }
  }

  /// Which standard resources a quota with this scope may bound.
  private static func isAllowed(_ name: String, in scope: String) -> Bool {
    switch scope {
    case "BestEffort": name == "pods"
    case "Terminating", "NotTerminating", "NotBestEffort", "PriorityClass",
      "CrossNamespacePodAffinity":
      name == "pods" || computeResources.contains(name)
    case "VolumeAttributesClass": ["persistentvolumeclaims", "requests.storage"].contains(name)
    default: true
    }
  }

  mutating func resourceQuotaUpdate(_ old: JSONValue) {
    let scopes = object["spec"]?.texts("scopes") ?? []
    if Set(scopes) != Set(old["spec"]?.texts("scopes") ?? []) {
      add(.invalid("spec.scopes", value("spec.scopes"), "field is immutable"))
    }
  }
}
