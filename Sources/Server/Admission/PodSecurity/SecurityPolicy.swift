import APIRegistry
import JSONDocument
import KubernetesCore

/// What the labels of a namespace ask for.
struct SecurityPolicy: Sendable, Hashable {
  /// What pods are held to.
  var enforced = SecurityLevel(.privileged)
  /// What they are warned of.
  var warned = SecurityLevel(.privileged)
  /// What is wrong with the labels, each with its value.
  var problems: [FieldError] = []

  /// What can't be read counts as upstream counts it: an unknown level as restricted where it is enforced and as
  /// privileged where it isn't, an unknown version as the latest.
  init(labels: [String: String]) {
    let enforcedLevel = level("enforce", labels)
    enforced.level =
      enforcedLevel ?? (labels[Self.label("enforce")] == nil ? .privileged : .restricted)
    enforced.version = version("enforce", labels)
    _ = level("audit", labels)
    _ = version("audit", labels)
    warned.level = level("warn", labels) ?? .privileged
    warned.version = version("warn", labels)
    // Who says nothing of warnings is warned of what will be refused once a workload makes its pods.
    if let enforcedLevel, enforcedLevel > .privileged, labels[Self.label("warn")] == nil {
      warned.level = enforcedLevel
      if labels[Self.label("warn-version")] == nil { warned.version = enforced.version }
    }
  }

  private static func label(_ name: String) -> String { SecurityLevel.prefix + name }

  private mutating func level(_ mode: String, _ labels: [String: String]) -> SecurityLevel.Level? {
    let label = Self.label(mode)
    guard let text = labels[label] else { return nil }
    let level = SecurityLevel.Level(rawValue: text)
    if level == nil {
      problems.append(
        .invalid("metadata.labels[\(label)]", .string(text), SecurityLevel.invalidLevel))
    }
    return level
  }

  private mutating func version(_ mode: String, _ labels: [String: String]) -> Int? {
    let label = Self.label(mode + "-version")
    guard let text = labels[label] else { return nil }
    guard let version = SecurityLevel.minor(text) else {
      problems.append(
        .invalid("metadata.labels[\(label)]", .string(text), SecurityLevel.invalidVersion))
      return nil
    }
    return version
  }
}
