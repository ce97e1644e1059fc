import JSONDocument
import KubernetesCore

/// What the status of a Job may become. Most is only asked of what changes: a rule may be broken for a
/// while by a change of the Job itself, until its controller has seen that.
extension Validation.Checker {
  /// Conditions that a Job can't have together, and those that come after another.
  private static let exclusions = [
    ("Complete", "Failed"), ("Complete", "FailureTarget"), ("SuccessCriteriaMet", "FailureTarget"),
    ("SuccessCriteriaMet", "Failed"),
  ]
  private static let announcements = [
    ("Failed", "FailureTarget"), ("Complete", "SuccessCriteriaMet"),
  ]

  mutating func jobStatus() {
    let status = object["status"]
    let before = old?["status"]
    func has(_ type: String, in status: JSONValue?) -> Bool {
      (status?["conditions"]?.arrayValue ?? []).contains {
        $0["type"] == .string(type) && $0["status"] == "True"
      }
    }
    func changes(_ types: String...) -> Bool {
      types.contains { has($0, in: status) != has($0, in: before) }
    }
    let conditions = "status.conditions"
    func refuse(_ detail: String) { add(FieldError(.invalid, conditions, detail)) }
    for key in ["active", "succeeded", "failed", "ready", "terminating"] {
      notNegative(status?[key], "status.\(key)")
    }
    countedPods(status?["uncountedTerminatedPods"])
    for (one, other) in Self.exclusions
    where has(one, in: status) && has(other, in: status) && changes(one, other) {
      refuse("cannot set \(one)=True and \(other)=true conditions")
    }
    for (type, first) in Self.announcements
    where has(type, in: status) && !has(first, in: status) && changes(type, first) {
      refuse("cannot set \(type)=True condition without the \(first)=true condition")
    }
    for type in ["Failed", "Complete"] where has(type, in: before) && !has(type, in: status) {
      refuse("cannot disable the terminal \(type)=True condition")
    }
    for type in ["FailureTarget", "SuccessCriteriaMet"]
    where has(type, in: before) && !has(type, in: status) {
      refuse("cannot disable the \(type)=True condition")
    }
    finishedJob(
      isComplete: has("Complete", in: status),
      isFinished: has("Complete", in: status) || has("Failed", in: status),
      isNew: changes("Complete", "Failed"))
    jobIndexes()
    jobProgress()
  }

  private func isChanged(_ key: String) -> Bool {
    object.at("status", key) ?? .null != old?.at("status", key) ?? .null
  }

  private func count(_ key: String, in object: JSONValue?) -> Int64 {
    object?.at("status", key)?.intValue ?? 0
  }

  /// Pods that ended, and that are not in the counts yet.
  private mutating func countedPods(_ value: JSONValue?) {
    var seen: Set<String> = []
    for key in ["succeeded", "failed"] {
      for (index, pod) in (value?[key]?.arrayValue ?? []).enumerated() {
        let place = "status.uncountedTerminatedPods.\(key)[\(index)]"
        let uid = pod.stringValue ?? ""
        if uid.isEmpty {
          add(.invalid(place, pod, "must not be empty"))
        } else if !seen.insert(uid).inserted {
          add(.duplicate(place, pod))
        }
      }
    }
  }

  /// When a Job ran, and what no longer runs.
  private mutating func finishedJob(isComplete: Bool, isFinished: Bool, isNew: Bool) {
    let status = object["status"]
    let start = status?["startTime"]?.stringValue
    let completion = status?["completionTime"]?.stringValue
    if isFinished {
      let neverRuns = value("spec.suspend") == true && value("spec.completions") == 0
      if start == nil, isNew || isChanged("startTime"), !neverRuns {
        add(.required("status.startTime", "startTime is required for finished job"))
      }
      for key in ["active", "terminating"]
      where count(key, in: object) > 0 && (isNew || isChanged(key)) {
        add(
          .invalid("status.\(key)", status?[key], "\(key)>0 is invalid for finished job"))
      }
      let uncounted = status?["uncountedTerminatedPods"]
      if isNew || isChanged("uncountedTerminatedPods"),
        ["succeeded", "failed"].contains(where: { !(uncounted?[$0]?.arrayValue ?? []).isEmpty })
      {
        add(
          .invalid("status.uncountedTerminatedPods", uncounted, "must be empty for finished job"))
      }
    }
    let isTimed = isNew || isChanged("completionTime")
    if isComplete, completion == nil, isTimed {
      add(
        .required("status.completionTime", "completionTime is required for Complete jobs"))
    }
    guard let completion else { return }
    let field = "status.completionTime"
    if !isComplete, isTimed {
      add(
        .invalid(
          field, .string(completion),
          "cannot set completionTime when there is no Complete=True condition"))
    }
    if let start, completion < start, isChanged("startTime") || isChanged("completionTime") {
      add(.invalid(field, .string(completion), "must be equal to or after `startTime`"))
    }
    if old?.at("status", "completionTime") != nil, isChanged("completionTime") {
      add(.invalid(field, .string(completion), "field is immutable"))
    }
  }

  private mutating func jobIndexes() {
    let completions = value("spec.completions")?.intValue ?? .max
    let hasIndexes = value("spec.completionMode") == "Indexed"
    var parsed: [JobIndexes] = []
    for key in ["completedIndexes", "failedIndexes"] {
      guard let text = value("status.\(key)")?.stringValue else { continue }
      let result = JobIndexes.parse(text, completions: completions)
      if case .success(let indexes) = result { parsed.append(indexes) }
      guard isChanged(key) else { continue }
      let field = "status.\(key)"
      if key == "completedIndexes", !hasIndexes, !text.isEmpty {
        add(
          .invalid(
            field, .string(text),
            "cannot set non-empty completedIndexes when non-indexed completion mode"))
      } else if key == "failedIndexes", value("spec.backoffLimitPerIndex") == nil {
        add(
          .invalid(
            field, .string(text),
            "cannot set non-null failedIndexes when backoffLimitPerIndex is null"))
        continue
      }
      if case .failure(let problem) = result {
        add(.invalid(field, .string(text), "error parsing \(key): \(problem.text)"))
      }
    }
    guard parsed.count == 2, isChanged("completedIndexes") || isChanged("failedIndexes"),
      let index = parsed[0].overlap(with: parsed[1])
    else { return }
    add(
      .invalid(
        "status.failedIndexes", value("status.failedIndexes"),
        "failedIndexes and completedIndexes overlap at index: \(index)"))
  }

  /// What was counted stays so, and who runs began when he did.
  private mutating func jobProgress() {
    if isChanged("ready") || isChanged("active"), value("status.ready") != nil,
      count("ready", in: object) > count("active", in: object)
    {
      add(
        .invalid("status.ready", value("status.ready"), "cannot set more ready pods than active"))
    }
    // A Job that has as many pods as indexes can be made smaller.
    let shrinks =
      value("spec.completionMode") == "Indexed"
      && value("spec.completions") == value("spec.parallelism")
    for key in ["failed", "succeeded"]
    where count(key, in: object) < count(key, in: old) && !(shrinks && key == "succeeded") {
      add(
        .invalid(
          "status.\(key)", .int(count(key, in: object)), "cannot decrease the \(key) counter"))
    }
    if old?.at("status", "startTime") != nil, isChanged("startTime"),
      value("spec.suspend") != true
    {
      add(
        .invalid(
          "status.startTime", value("status.startTime"),
          "field is immutable for unsuspended job once set"))
    }
  }
}
