import JSONDocument
import KubernetesCore
import KubernetesSchema

/// What a Job does about pods that failed, and when it counts as done.
extension Validation.Checker {
  /// Pods of an indexed Job are named after it and their index, and so are their hosts.
  mutating func indexedPodNames() {
    guard value("spec.completionMode") == "Indexed",
      let completions = value("spec.completions")?.intValue, completions > 0
    else { return }
    let name = value("metadata.name")?.stringValue ?? ""
    let last = "\(name)-\(completions - 1)"
    guard !NameRules.dns1123Label(last).isEmpty else { return }
    add(
      .invalid(
        "metadata.name", .string(name),
        "will not able to create pod with invalid DNS label: \(last)"))
  }

  private static let conditionStates = ["False", "True", "Unknown"]

  mutating func podFailurePolicy(_ spec: JSONValue?, _ jobField: String) {
    guard let policy = spec?["podFailurePolicy"] else { return }
    let field = "\(jobField).podFailurePolicy"
    let rules = policy["rules"]?.arrayValue ?? []
    if rules.count > 20 { add(.tooMany("\(field).rules", rules.count, maximum: 20)) }
    var names: Set<String> = []
    for list in ["containers", "initContainers"] {
      for container in spec?.at("template", "spec", list)?.arrayValue ?? [] {
        names.insert(container["name"]?.stringValue ?? "")
      }
    }
    let isPerIndex = spec?["backoffLimitPerIndex"] != nil
    for (index, rule) in rules.enumerated() {
      failureRule(rule, "\(field).rules[\(index)]", containers: names, isPerIndex: isPerIndex)
    }
    if let restart = spec?.at("template", "spec", "restartPolicy"), restart == "OnFailure" {
      add(
        .invalid(
          "\(jobField).template.spec.restartPolicy", restart,
          "only \"Never\" is supported when podFailurePolicy is specified"))
    }
  }

  private mutating func failureRule(
    _ rule: JSONValue, _ field: String, containers: Set<String>, isPerIndex: Bool
  ) {
    let action = rule["action"]?.stringValue ?? ""
    if action.isEmpty {
      add(
        .required(
          "\(field).action",
          "valid values: [\"Count\" \"FailIndex\" \"FailJob\" \"Ignore\"]"))
    } else if action == "FailIndex", !isPerIndex {
      add(
        .invalid(
          "\(field).action", .string(action), "requires the backoffLimitPerIndex to be set"))
    } else {
      oneOf(rule["action"], "\(field).action", ["Count", "FailIndex", "FailJob", "Ignore"])
    }
    if let codes = rule["onExitCodes"] {
      exitCodes(codes, "\(field).onExitCodes", containers: containers)
    }
    let conditions = rule["onPodConditions"]?.arrayValue ?? []
    if conditions.count > 20 {
      add(.tooMany("\(field).onPodConditions", conditions.count, maximum: 20))
    }
    for (index, condition) in conditions.enumerated() {
      let place = "\(field).onPodConditions[\(index)]"
      let type = condition["type"]?.stringValue ?? ""
      add(NameRules.qualifiedName(type), "\(place).type", .string(type))
      if condition["status"] == nil {
        add(.required("\(place).status", "valid values: [\"False\" \"True\" \"Unknown\"]"))
      } else {
        oneOf(condition["status"], "\(place).status", Self.conditionStates)
      }
    }
    if rule["onExitCodes"] != nil, !conditions.isEmpty {
      add(
        FieldError(
          .invalid, field, "specifying both OnExitCodes and OnPodConditions is not supported"))
    }
    if rule["onExitCodes"] == nil, conditions.isEmpty {
      add(
        FieldError(
          .invalid, field, "specifying one of OnExitCodes and OnPodConditions is required"))
    }
  }

  private mutating func exitCodes(
    _ codes: JSONValue, _ field: String, containers: Set<String>
  ) {
    let word = codes["operator"]?.stringValue ?? ""
    if word.isEmpty {
      add(.required("\(field).operator", "valid values: [\"In\" \"NotIn\"]"))
    } else {
      oneOf(codes["operator"], "\(field).operator", ["In", "NotIn"])
    }
    if let name = codes["containerName"]?.stringValue, !containers.contains(name) {
      add(
        .invalid(
          "\(field).containerName", .string(name),
          "must be one of the container or initContainer names in the pod template"))
    }
    let values = codes["values"]?.arrayValue ?? []
    if values.isEmpty {
      add(.invalid("\(field).values", codes["values"], "at least one value is required"))
    } else if values.count > 255 {
      add(.tooMany("\(field).values", values.count, maximum: 255))
    }
    var seen: Set<Int64> = []
    var isOrdered = true
    var last: Int64 = .min
    for (index, value) in values.enumerated() {
      let code = value.intValue ?? 0
      if word == "In", code == 0 {
        add(.invalid("\(field).values[\(index)]", value, "must not be 0 for the In operator"))
      }
      if !seen.insert(code).inserted { add(.duplicate("\(field).values[\(index)]", value)) }
      if code < last { isOrdered = false }
      last = code
    }
    if !isOrdered { add(.invalid("\(field).values", .array(values), "must be ordered")) }
  }

  mutating func successPolicy(_ spec: JSONValue?, _ jobField: String) {
    guard let policy = spec?["successPolicy"] else { return }
    let field = "\(jobField).successPolicy"
    guard spec?["completionMode"] == "Indexed" else {
      let shown = HeldForm.of(policy, "batch.v1.SuccessPolicy")
      return add(.invalid(field, shown, "requires indexed completion mode"))
    }
    let rules = policy["rules"]?.arrayValue ?? []
    if rules.isEmpty {
      add(
        .required(
          "\(field).rules",
          "at least one rules must be specified when the successPolicy is specified"))
    }
    if rules.count > 20 { add(.tooMany("\(field).rules", rules.count, maximum: 20)) }
    let completions = spec?["completions"]?.intValue ?? 0
    for (index, rule) in rules.enumerated() {
      let place = "\(field).rules[\(index)]"
      let indexes = rule["succeededIndexes"]?.stringValue
      let count = rule["succeededCount"]?.intValue
      if indexes == nil, count == nil {
        add(
          .required(
            place, "at least one of succeededCount or succeededIndexes must be specified"))
      }
      var total: Int64?
      if let indexes {
        let field = "\(place).succeededIndexes"
        if indexes.utf8.count > 65_536 { add(.tooLong(field, maximumBytes: 65_536)) }
        switch JobIndexes.parse(indexes, completions: completions) {
        case .success(let parsed): total = parsed.count
        case .failure(let problem):
          total = 0
          add(
            .invalid(field, .string(indexes), "error parsing succeededIndexes: \(problem.text)"))
        }
      }
      guard let count else { continue }
      notNegative(.int(count), "\(place).succeededCount")
      if count > completions {
        add(
          .invalid(
            "\(place).succeededCount", .int(count),
            "must be less than or equal to \(completions) (the number of specified completions)"))
      }
      if let total, count > total {
        add(
          .invalid(
            "\(place).succeededCount", .int(count),
            "must be less than or equal to \(total) (the number of indexes in the specified "
              + "succeededIndexes field)"))
      }
    }
  }
}

/// Indexes of a Job's pods as `1,3-5`, which rise.
struct JobIndexes {
  struct Problem: Error { var text: String }

  private(set) var intervals: [ClosedRange<Int64>] = []

  var count: Int64 { intervals.reduce(0) { $0 + $1.upperBound - $1.lowerBound + 1 } }

  /// - Parameter completions: how many indexes there are.
  static func parse(_ text: String, completions: Int64) -> Result<JobIndexes, Problem> {
    guard !text.isEmpty else { return .success(JobIndexes()) }
    var indexes = JobIndexes()
    var last: Int64?
    for interval in text.split(separator: ",", omittingEmptySubsequences: false) {
      let ends = interval.split(separator: "-", omittingEmptySubsequences: false)
      guard ends.count <= 2 else {
        return .failure(
          Problem(
            text: "the fragment \(GoFormat.quoted(String(interval))) violates the requirement that "
              + "an index interval can have at most two parts separated by '-'"))
      }
      var first: Int64?
      for end in ends {
        guard let index = Int64(end) else {
          return .failure(
            Problem(
              text: "cannot convert string to integer for index: "
                + GoFormat.quoted(String(end))))
        }
        if index >= completions {
          return .failure(Problem(text: "too large index: \(GoFormat.quoted(String(end)))"))
        }
        if let last, last >= index {
          return .failure(
            Problem(text: "non-increasing order, previous: \(last), current: \(index)"))
        }
        last = index
        first = first ?? index
      }
      if let first, let last { indexes.intervals.append(first...last) }
    }
    return .success(indexes)
  }

  /// The first index that both have.
  func overlap(with other: JobIndexes) -> Int64? {
    var rest = other.intervals[...]
    for interval in intervals {
      while let next = rest.first, next.upperBound < interval.lowerBound { rest.removeFirst() }
      if let next = rest.first, next.overlaps(interval) {
        return max(next.lowerBound, interval.lowerBound)
      }
    }
    return nil
  }
}
