import JSONDocument
import KubernetesCore
import KubernetesSchema

extension Validation {
  /// Collects what is wrong with one object.
  struct Checker {
    let resource: ResourceInfo
    let object: JSONValue
    /// The object as it was; nil on create.
    let old: JSONValue?
    /// Whether containers may have all of their node's rights.
    let allowsPrivileged: Bool
    /// Group and kind.
    let kindKey: String
    var errors: [FieldError] = []

    init(
      resource: ResourceInfo, object: JSONValue, old: JSONValue?, allowsPrivileged: Bool = true
    ) {
      self.resource = resource
      self.object = object
      self.old = old
      self.allowsPrivileged = allowsPrivileged
      kindKey = "\(resource.group)/\(resource.kind)"
    }

    var isCreate: Bool { old == nil }

    mutating func add(_ error: FieldError) {
      if errors.count < ErrorLimits.collectedErrors { errors.append(error) }
    }

    mutating func add(
      _ problems: [String], _ field: @autoclosure () -> String,
      _ value: @autoclosure () -> JSONValue?
    ) {
      guard !problems.isEmpty, errors.count < ErrorLimits.collectedErrors else { return }
      let (field, value) = (field(), value())
      for problem in problems { errors.append(.invalid(field, value, problem)) }
    }

    /// A value of the object at a dotted path without list positions.
    func value(_ path: String) -> JSONValue? {
      var current = object
      var rest = path.utf8[...]
      while let dot = rest.firstIndex(of: UInt8(ascii: ".")) {
        guard let next = current[String(Substring(rest[..<dot]))] else { return nil }
        current = next
        rest = rest[dot...].dropFirst()
      }
      return current[String(Substring(rest))]
    }

    @discardableResult
    mutating func required(
      _ value: JSONValue?, _ field: @autoclosure () -> String, _ detail: String = ""
    ) -> Bool {
      switch value {
      case nil, .null?, .string("")?: add(.required(field(), detail))
      case .array(let list)? where list.isEmpty: add(.required(field(), detail))
      default: return true
      }
      return false
    }

    /// A name that can't be left out, by one of the rules of `NameRules`.
    mutating func requiredName(
      _ value: JSONValue?, _ field: @autoclosure () -> String, _ rule: (String) -> [String]
    ) {
      let name = value?.stringValue ?? ""
      if required(.string(name), field()) { add(rule(name), field(), .string(name)) }
    }

    mutating func oneOf(
      _ value: JSONValue?, _ field: @autoclosure () -> String, _ allowed: [String]
    ) {
      guard let text = value?.stringValue else { return }
      if !allowed.contains(text) { add(.notSupported(field(), value, allowed)) }
    }

    /// - Parameter names: in the order in which upstream names them, where that is not the alphabet's.
    mutating func oneOf(
      _ value: JSONValue?, _ field: @autoclosure () -> String, inOrder names: [String]
    ) {
      guard let text = value?.stringValue, !names.contains(text) else { return }
      add(.notSupported(field(), value, inOrder: names))
    }

    mutating func within(
      _ value: JSONValue?, _ field: @autoclosure () -> String, _ range: ClosedRange<Int64>
    ) {
      guard let number = value?.intValue, !range.contains(number) else { return }
      add(
        .invalid(
          field(), value, "must be between \(range.lowerBound) and \(range.upperBound), inclusive"))
    }

    mutating func notNegative(_ value: JSONValue?, _ field: @autoclosure () -> String) {
      if let number = value?.intValue, number < 0 {
        add(.invalid(field(), value, "must be greater than or equal to 0"))
      }
    }

    mutating func port(_ value: JSONValue?, _ field: @autoclosure () -> String) {
      within(value, field(), 1...65535)
    }

    /// - Parameter type: as which messages show the value, where it is an object.
    mutating func immutable(_ field: String, _ before: JSONValue?, as type: String = "") {
      let now = value(field)
      if (now ?? .null) != (before ?? .null) {
        add(.invalid(field, HeldForm.of(now, type), "field is immutable"))
      }
    }

    /// A count or a percentage: neither negative, nor text without a percent sign.
    mutating func countOrPercent(_ value: JSONValue?, _ field: String, atMost100: Bool = false) {
      guard let value else { return }
      switch IntOrString(value) {
      case .int(let number):
        if number < 0 { add(.invalid(field, value, "must be greater than or equal to 0")) }
      case .string(let text):
        guard IntOrString.string(text).percent != nil else {
          add(
            .invalid(
              field, value,
              "a valid percent string must be a numeric string followed by an ending '%' (e.g. "
                + "'1%',  or '93%', regex used for validation is '[0-9]+%')"))
          return
        }
        if atMost100, let percent = IntOrString.string(text).percent, percent > 100 {
          add(.invalid(field, value, "must not be greater than 100%"))
        }
      case nil: add(.invalid(field, value, "must be an integer or percentage (e.g '5%%')"))
      }
    }

    mutating func statusCounts(_ names: [String]) {
      for name in names { notNegative(object["status"]?[name], "status.\(name)") }
    }

    mutating func labels(_ value: JSONValue?, _ field: String) {
      for (key, label) in value?.objectValue ?? [:] {
        add(NameRules.labelKey(key), field, .string(key))
        add(NameRules.labelValue(label.stringValue ?? ""), field, label)
      }
    }

    /// A `LabelSelector`.
    mutating func selector(_ value: JSONValue?, _ field: String) {
      guard let value else { return }
      labels(value["matchLabels"], "\(field).matchLabels")
      for (index, expression) in (value["matchExpressions"]?.arrayValue ?? []).enumerated() {
        let place = "\(field).matchExpressions[\(index)]"
        operands(of: expression, place)
        add(
          NameRules.labelKey(expression["key"]?.stringValue ?? ""), "\(place).key",
          expression["key"] ?? "")
        for (position, value) in (expression["values"]?.arrayValue ?? []).enumerated() {
          add(
            NameRules.labelValue(value.stringValue ?? ""), "\(place).values[\(position)]", value)
        }
      }
    }

    /// Whether the operator of a requirement is one, and has the values that it needs.
    mutating func operands(of requirement: JSONValue, _ field: String) {
      let hasValues = !(requirement["values"]?.arrayValue ?? []).isEmpty
      switch requirement["operator"]?.stringValue {
      case "In", "NotIn":
        guard !hasValues else { return }
        add(.required("\(field).values", "must be specified when `operator` is 'In' or 'NotIn'"))
      case "Exists", "DoesNotExist":
        guard hasValues else { return }
        add(
          .forbidden(
            "\(field).values",
            "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"))
      default:
        add(
          .invalid(
            "\(field).operator", requirement["operator"] ?? "", "not a valid selector operator"))
      }
    }
  }
}
