import JSONDocument
import KubernetesCore

/// What the kinds of dynamic resource allocation have in common: names, selectors, configurations,
/// taints and tolerations of devices.
extension Validation.Checker {
  /// A list that is too long is not looked at any further.
  mutating func elements(_ value: JSONValue?, _ field: String, maximum: Int) -> [JSONValue] {
    let elements = value?.arrayValue ?? []
    guard elements.count > maximum else { return elements }
    add(.tooMany(field, elements.count, maximum: maximum))
    return []
  }

  /// Names elements whose key came before.
  mutating func unique<Key: Hashable>(
    _ elements: [JSONValue], _ field: String, by key: (JSONValue) -> Key,
    shown: (JSONValue) -> JSONValue
  ) {
    var seen: Set<Key> = []
    for (index, element) in elements.enumerated() where !seen.insert(key(element)).inserted {
      add(.duplicate("\(field)[\(index)]", shown(element)))
    }
  }

  mutating func unique(_ elements: [JSONValue], _ field: String, by name: String) {
    unique(
      elements, field, by: { $0[name]?.stringValue ?? "" }, shown: { $0[name] ?? "" })
  }

  mutating func deviceSelectors(_ value: JSONValue?, _ field: String) {
    for (index, entry) in elements(value, field, maximum: 32).enumerated() {
      if let selector = entry["cel"] {
        deviceSelector(
          selector["expression"]?.stringValue ?? "", "\(field)[\(index)].cel.expression")
      } else {
        add(.required("\(field)[\(index)].cel"))
      }
    }
  }

  mutating func deviceConfiguration(_ entry: JSONValue, _ field: String) {
    guard let opaque = entry["opaque"] else {
      add(.required("\(field).opaque"))
      return
    }
    driverName(opaque["driver"]?.stringValue ?? "", "\(field).opaque.driver")
    anyObject(opaque["parameters"], "\(field).opaque.parameters")
  }

  /// An object that only its driver understands.
  mutating func anyObject(_ value: JSONValue?, _ field: String) {
    guard let value, !value.isNull else { return add(.required(field)) }
    let maximum = 10 * 1024
    if value.text.utf8.count > maximum {
      add(.tooLong(field, maximumBytes: maximum))
    } else if value.objectValue == nil {
      add(.invalid(field, "<value omitted>", "must be a valid JSON object"))
    }
  }

  /// The name of an attribute or a capacity: an identifier, with the domain of its driver or without.
  mutating func deviceQualifiedName(_ name: String, _ field: String) {
    let parts = name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    // Upstream lets names with more slashes pass.
    guard parts.count <= 2, let last = parts.last else { return }
    if parts.count == 2 {
      if parts[0].isEmpty {
        add(.invalid(field, "", "the domain must not be empty"))
      } else {
        driverName(parts[0], field)
      }
      guard !last.isEmpty else {
        return add(.invalid(field, "", "the name must not be empty"))
      }
    }
    if last.utf8.count > 32 { add(.tooLong(field, maximumBytes: 32)) }
    if !NameRules.isIdentifier(last) {
      add(
        .invalid(
          field, .string(last),
          "a valid C identifier must start with alphabetic character or '_', followed by a string "
            + "of alphanumeric characters or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName', "
            + "regex used for validation is '[A-Za-z_][A-Za-z0-9_]*')"))
    }
  }

  private static let taintEffects = ["NoExecute", "NoSchedule", "None"]

  mutating func deviceTaint(_ taint: JSONValue, _ field: String) {
    let key = taint["key"]?.stringValue ?? ""
    add(NameRules.labelKey(key), "\(field).key", .string(key))
    let value = taint["value"]?.stringValue ?? ""
    add(NameRules.labelValue(value), "\(field).value", .string(value))
    if required(taint["effect"], "\(field).effect") {
      oneOf(taint["effect"], "\(field).effect", Self.taintEffects)
    }
  }

  mutating func deviceToleration(_ toleration: JSONValue, _ field: String) {
    let key = toleration["key"]?.stringValue ?? ""
    if !key.isEmpty { add(NameRules.labelKey(key), "\(field).key", .string(key)) }
    let value = toleration["value"]?.stringValue ?? ""
    switch toleration["operator"]?.stringValue ?? "" {
    case "Exists":
      if !value.isEmpty {
        add(.invalid("\(field).value", .string(value), "must be empty for operator `Exists`"))
      }
    case "Equal": add(NameRules.labelValue(value), "\(field).value", .string(value))
    case "": add(.required("\(field).operator"))
    default: oneOf(toleration["operator"], "\(field).operator", ["Equal", "Exists"])
    }
    if toleration["effect"] != "" {
      oneOf(toleration["effect"], "\(field).effect", Self.taintEffects)
    }
  }

  /// Conditions that a pod waits for before it is bound, and those that end the waiting.
  mutating func bindingConditions(_ device: JSONValue, _ field: String) {
    let names = ["bindingConditions", "bindingFailureConditions"]
    for name in names {
      for (index, condition) in elements(device[name], "\(field).\(name)", maximum: 4).enumerated()
      {
        add(
          NameRules.labelKey(condition.stringValue ?? ""), "\(field).\(name)[\(index)]", condition)
      }
    }
    let lists = names.map { device[$0]?.arrayValue ?? [] }
    unique(lists[0], "\(field).\(names[0])", by: { $0 }, shown: { $0 })
    unique(lists[1], "\(field).\(names[1])", by: { $0 }, shown: { $0 })
    for (index, condition) in lists[1].enumerated() where lists[0].contains(condition) {
      add(
        .invalid(
          "\(field).\(names[1])[\(index)]", condition,
          "\(names[1]) must not overlap with \(names[0])"))
    }
    for (missing, given) in [(0, 1), (1, 0)] where lists[missing].isEmpty && !lists[given].isEmpty {
      add(
        .invalid(
          "\(field).\(names[missing])", .null,
          "\(names[missing]) are required to use \(names[given])"))
    }
  }

  /// The name of a pool: DNS subdomains with slashes between them.
  mutating func poolName(_ value: JSONValue?, _ field: String) {
    let name = value?.stringValue ?? ""
    guard required(.string(name), field) else { return }
    if name.utf8.count > 253 { add(.tooLong(field, maximumBytes: 253)) }
    for part in name.split(separator: "/", omittingEmptySubsequences: false) {
      add(NameRules.dns1123Subdomain(String(part)), field, .string(String(part)))
    }
  }
}
