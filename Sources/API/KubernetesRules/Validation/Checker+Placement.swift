import JSONDocument
import KubernetesCore

/// Which nodes a pod puts up with, and how the pods of a kind are spread over them.
extension Validation.Checker {
  mutating func tolerations(_ value: JSONValue?, _ field: String) {
    for (index, toleration) in (value?.arrayValue ?? []).enumerated() {
      var place: String { "\(field)[\(index)]" }
      let key = toleration["key"]?.stringValue ?? ""
      let word = toleration["operator"]
      if !key.isEmpty { add(NameRules.labelKey(key), "\(place).key", .string(key)) }
      if key.isEmpty, word != "Exists" {
        add(
          .invalid(
            "\(place).operator", word ?? "",
            "operator must be Exists when `key` is empty, which means \"match all values and all "
              + "keys\""))
      }
      if toleration["tolerationSeconds"]?.intValue != nil, toleration["effect"] != "NoExecute" {
        add(
          .invalid(
            "\(place).effect", toleration["effect"] ?? "",
            "effect must be 'NoExecute' when `tolerationSeconds` is set"))
      }
      let text = toleration["value"]?.stringValue ?? ""
      switch word {
      case nil, "", "Equal":
        add(NameRules.labelValue(text), "\(place).operator", .string(text))
      case "Exists":
        if !text.isEmpty {
          add(
            .invalid(
              "\(place).operator", .string(text),
              "value must be empty when `operator` is 'Exists'"))
        }
      case "Lt", "Gt":
        // Comparisons come with a feature that is not on yet (KEP-5471), though they are named.
        add(
          .notSupported("\(place).operator", word, inOrder: ["Equal", "Exists", "Lt", "Gt"]))
      default: oneOf(word, "\(place).operator", ["Equal", "Exists"])
      }
      if toleration["effect"] != "" {
        oneOf(
          toleration["effect"], "\(place).effect",
          inOrder: ["NoSchedule", "PreferNoSchedule", "NoExecute"])
      }
    }
  }

  mutating func topologySpread(_ value: JSONValue?, _ field: String) {
    let constraints = value?.arrayValue ?? []
    var seen: Set<[String]> = []
    // What comes again later is at fault, not the last.
    var repeated: Set<Int> = []
    for (index, constraint) in constraints.enumerated().reversed() {
      let pair = ["topologyKey", "whenUnsatisfiable"].map { constraint[$0]?.stringValue ?? "" }
      if !seen.insert(pair).inserted { repeated.insert(index) }
    }
    for (index, constraint) in constraints.enumerated() {
      let place = "\(field)[\(index)]"
      if (constraint["maxSkew"]?.intValue ?? 0) <= 0 {
        add(
          .invalid("\(place).maxSkew", constraint["maxSkew"] ?? 0, "must be greater than zero"))
      }
      let key = constraint["topologyKey"]?.stringValue ?? ""
      required(.string(key), "\(place).topologyKey", "can not be empty")
      let action = constraint["whenUnsatisfiable"]?.stringValue ?? ""
      oneOf(
        .string(action), "\(place).whenUnsatisfiable", ["DoNotSchedule", "ScheduleAnyway"])
      if repeated.contains(index) {
        add(
          .duplicate(
            "\(place).{topologyKey, whenUnsatisfiable}", .string("{\(key), \(action)}")))
      }
      if let domains = constraint["minDomains"]?.intValue, domains <= 0 {
        add(.invalid("\(place).minDomains", .int(domains), "must be greater than zero"))
      }
      if let domains = constraint["minDomains"], action != "DoNotSchedule" {
        add(
          .invalid(
            "\(place).minDomains", domains,
            "can only use minDomains if whenUnsatisfiable=DoNotSchedule, not \(action)"))
      }
      for key in ["nodeAffinityPolicy", "nodeTaintsPolicy"] {
        oneOf(constraint[key], "\(place).\(key)", ["Honor", "Ignore"])
      }
      labelKeys(of: constraint, "matchLabelKeys", place)
      selector(constraint["labelSelector"], "\(place).labelSelector")
    }
  }

  /// Keys of labels whose values a pod brings into a selector: there each may be once, which is
  /// when the pod has been made.
  mutating func labelKeys(of term: JSONValue, _ list: String, _ field: String) {
    let keys = (term[list]?.arrayValue ?? []).map { $0.stringValue ?? "" }
    guard !keys.isEmpty else { return }
    guard let selector = term["labelSelector"] else {
      add(
        .forbidden("\(field).\(list)", "must not be specified when labelSelector is not set"))
      return
    }
    for (index, key) in keys.enumerated() {
      add(NameRules.labelKey(key), "\(field).\(list)[\(index)]", .string(key))
    }
    guard list == "matchLabelKeys" else { return }
    var count: [String: Int] = [:]
    for (key, _) in selector["matchLabels"]?.objectValue ?? [:] { count[key, default: 0] += 1 }
    for rule in selector["matchExpressions"]?.arrayValue ?? [] {
      count[rule["key"]?.stringValue ?? "", default: 0] += 1
    }
    let positions = Dictionary(zip(keys, keys.indices)) { $1 }
    for (key, index) in positions.sorted(by: { $0.value < $1.value }) where count[key] ?? 0 > 1 {
      // Upstream's path lacks the name of the list.
      add(
        .invalid(
          "\(field)[\(index)]", .string(key), "exists in both matchLabelKeys and labelSelector"))
    }
  }
}
