import JSONDocument
import KubernetesClient
import KubernetesCore

/// What a Job's `podFailurePolicy` makes of a failed pod. Pure.
struct PodFailureVerdict: Equatable {
  enum Action: String {
    case ignore = "Ignore"
    case count = "Count"
    case failIndex = "FailIndex"
    case failJob = "FailJob"
  }

  var action = Action.count
  /// Why the whole Job fails.
  var message: String?

  /// The first rule that fits decides; without one a failure counts.
  init(_ pod: JSONValue, policy: JSONValue?) {
    for (index, rule) in (policy?["rules"]?.arrayValue ?? []).enumerated() {
      guard let action = rule["action"]?.stringValue.flatMap(Action.init(rawValue:)),
        let reason = Self.match(pod, rule)
      else { continue }
      self.action = action
      if action == .failJob {
        message = "\(reason) matching \(action.rawValue) rule at index \(index)"
      }
      return
    }
  }

  private static func match(_ pod: JSONValue, _ rule: JSONValue) -> String? {
    if let wanted = rule["onExitCodes"] {
      let codes = (wanted["values"]?.arrayValue ?? []).compactMap(\.intValue)
      let statuses =
        (pod.at("status", "containerStatuses")?.arrayValue ?? [])
        + (pod.at("status", "initContainerStatuses")?.arrayValue ?? [])
      for status in statuses {
        let name = status["name"]?.stringValue ?? ""
        guard let code = status.at("state", "terminated", "exitCode")?.intValue, code != 0,
          wanted["containerName"]?.stringValue ?? name == name,
          codes.contains(code) == (wanted["operator"] == "In")
        else { continue }
        return "Container \(name) for pod \(pod.key) failed with exit code \(code)"
      }
      return nil
    }
    for pattern in rule["onPodConditions"]?.arrayValue ?? [] {
      let type = pattern["type"]?.stringValue ?? ""
      let found = Conditions.find(type, in: pod["status"])?["status"]
      if found != nil, found == pattern["status"] ?? "True" {
        return "Pod \(pod.key) has condition \(type)"
      }
    }
    return nil
  }
}

/// Whether an indexed Job has succeeded before all its indexes have. Pure.
enum SuccessPolicy {
  /// The reason, or nil while no rule is met.
  static func match(_ policy: JSONValue?, succeeded: CompletionIndexes, completions: Int)
    -> String?
  {
    for (index, rule) in (policy?["rules"]?.arrayValue ?? []).enumerated() {
      var counted = succeeded.count
      var needed = rule["succeededCount"]?.intValue.map { Int(clamping: $0) }
      if let text = rule["succeededIndexes"]?.stringValue {
        let wanted = CompletionIndexes(parsing: text, completions: completions)
        counted = wanted.commonCount(succeeded)
        needed = needed ?? wanted.count
      }
      if let needed, counted >= needed { return "Matched rules at index \(index)" }
    }
    return nil
  }
}
