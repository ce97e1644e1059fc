import CEL
import JSONDocument
import KubernetesCore

/// Webhooks, and what admission policies have in common with them.
extension Validation.Checker {
  private static let operations = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"]

  mutating func webhookConfiguration() {
    let isMutating = resource.kind == "MutatingWebhookConfiguration"
    var names: Set<String> = []
    for (index, hook) in (object["webhooks"]?.arrayValue ?? []).enumerated() {
      let field = "webhooks[\(index)]"
      let name = hook["name"]?.stringValue ?? ""
      fullyQualified(name, "\(field).name")
      for (position, rule) in (hook["rules"]?.arrayValue ?? []).enumerated() {
        ruleWithOperations(rule, "\(field).rules[\(position)]")
      }
      oneOf(hook["failurePolicy"], "\(field).failurePolicy", ["Fail", "Ignore"])
      oneOf(hook["matchPolicy"], "\(field).matchPolicy", ["Equivalent", "Exact"])
      // An empty text is one that isn't supported.
      if let effects = hook["sideEffects"] {
        oneOf(effects, "\(field).sideEffects", ["None", "NoneOnDryRun"])
      } else {
        add(.required("\(field).sideEffects", "must specify one of None, NoneOnDryRun"))
      }
      if let timeout = hook["timeoutSeconds"]?.intValue, !(1...30).contains(timeout) {
        add(
          .invalid(
            "\(field).timeoutSeconds", .int(timeout),
            "the timeout value must be between 1 and 30 seconds"))
      }
      for key in ["namespaceSelector", "objectSelector"] { selector(hook[key], "\(field).\(key)") }
      if isMutating {
        oneOf(hook["reinvocationPolicy"], "\(field).reinvocationPolicy", ["IfNeeded", "Never"])
      }
      errors += WebhookClientRules.errors(in: hook["clientConfig"], "\(field).clientConfig")
      matchConditions(
        hook["matchConditions"], "\(field).matchConditions", .admission(hasParameters: false))
      reviewVersions(
        hook["admissionReviewVersions"]?.arrayValue ?? [], "\(field).admissionReviewVersions")
      if !name.isEmpty, !names.insert(name).inserted {
        add(.duplicate("\(field).name", .string(name)))
      }
    }
  }

  /// The versions of a review that a webhook reads.
  private mutating func reviewVersions(_ versions: [JSONValue], _ field: String) {
    guard !versions.isEmpty else {
      return add(.required(field, "must specify one of v1, v1beta1"))
    }
    var seen: Set<String> = []
    for (position, version) in versions.enumerated() {
      let text = version.stringValue ?? ""
      let place = "\(field)[\(position)]"
      if !seen.insert(text).inserted { add(.invalid(place, version, "duplicate version")) }
      add(NameRules.dns1035Label(text), place, version)
    }
    if seen.isDisjoint(with: ["v1", "v1beta1"]) {
      add(.invalid(field, .array(versions), "must include at least one of v1, v1beta1"))
    }
  }

  /// A name of at least three labels.
  private mutating func fullyQualified(_ name: String, _ field: String) {
    guard required(.string(name), field) else { return }
    let problems = NameRules.dns1123Subdomain(name)
    add(problems, field, .string(name))
    if problems.isEmpty, name.split(separator: ".").count < 3 {
      add(
        .invalid(
          field, .string(name),
          "should be a domain with at least three segments separated by dots"))
    }
  }

  /// - Parameter operations: what may be asked for; the star stands for all of it.
  mutating func ruleWithOperations(_ rule: JSONValue, _ field: String) {
    let names = [
      ("operations", "operations"), ("apiGroups", "API groups"), ("apiVersions", "API versions"),
    ]
    for (key, what) in names {
      let values = rule[key]?.arrayValue ?? []
      if values.isEmpty { add(.required("\(field).\(key)")) }
      if values.count > 1, values.contains("*") {
        add(
          .invalid(
            "\(field).\(key)", .array(values),
            "if '*' is present, must not specify other \(what)"))
      }
      for (index, value) in values.enumerated() {
        let place = "\(field).\(key)[\(index)]"
        if key == "apiVersions", value == "" { add(.required(place)) }
        if key == "operations" { oneOf(value, place, Self.operations) }
      }
    }
    ruleResources(rule["resources"]?.arrayValue ?? [], "\(field).resources")
    oneOf(rule["scope"], "\(field).scope", ["*", "Cluster", "Namespaced"])
  }

  /// Resources, with or without a subresource; none may be part of what came before it.
  private mutating func ruleResources(_ resources: [JSONValue], _ field: String) {
    if resources.isEmpty { add(.required(field)) }
    var wholes: Set<Substring> = []
    var everywhere: Set<Substring> = []
    var endsWithResource = false
    for (index, value) in resources.enumerated() {
      let text = value.stringValue ?? ""
      let place = "\(field)[\(index)]"
      guard !text.isEmpty else {
        add(.required(place))
        continue
      }
      guard let slash = text.firstIndex(of: "/") else {
        endsWithResource = text != "*"
        continue
      }
      let resource = text[..<slash]
      let subresource = text[text.index(after: slash)...]
      func refuse(_ other: String) {
        add(.invalid(place, value, "if '\(other)' is present, must not specify \(text)"))
      }
      if wholes.contains(resource) { refuse("\(resource)/*") }
      if everywhere.contains(subresource) { refuse("*/\(subresource)") }
      if subresource == "*" { wholes.insert(resource) }
      if resource == "*" { everywhere.insert(subresource) }
    }
    if resources.count > 1, resources.contains("*/*") {
      add(
        .invalid(
          field, .array(resources), "if '*/*' is present, must not specify other resources"))
    }
    if resources.contains("*"), endsWithResource {
      add(
        .invalid(
          field, .array(resources),
          "if '*' is present, must not specify other resources without subresources"))
    }
  }

  mutating func matchConditions(
    _ value: JSONValue?, _ field: String, _ environment: CELEnvironment
  ) {
    let conditions = value?.arrayValue ?? []
    if conditions.count > 64 { add(.tooMany(field, conditions.count, maximum: 64)) }
    var names: Set<String> = []
    for (index, condition) in conditions.enumerated() {
      let place = "\(field)[\(index)]"
      let source = (condition["expression"]?.stringValue ?? "").trimmingSpaces
      if required(.string(source), "\(place).expression") {
        expression(source, "\(place).expression", environment, returning: [.bool])
      }
      let name = condition["name"]?.stringValue ?? ""
      if required(.string(name), "\(place).name") {
        add(NameRules.qualifiedName(name), "\(place).name", .string(name))
        if !names.insert(name).inserted { add(.duplicate("\(place).name", .string(name))) }
      }
    }
  }
}
