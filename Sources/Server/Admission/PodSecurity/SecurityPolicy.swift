import APIRegistry
import ClusterConfiguration
import JSONDocument
import KubernetesCore

/// What the labels of a namespace ask for.
struct SecurityPolicy: Sendable, Hashable {
  /// What pods are held to.
  var enforced = SecurityLevel(.privileged)
  /// Violations of this level annotate the audit event.
  var audited: SecurityLevel = SecurityLevel(.privileged)
  /// What they are warned of.
  var warned = SecurityLevel(.privileged)
  /// What is wrong with the labels, each with its value.
  var problems: [FieldError] = []

  /// What can't be read counts as upstream counts it: an unknown level as restricted where it is enforced and as
  /// privileged where it isn't, an unknown version as the latest.
  ///
  /// - Parameter defaults: Supplies each level and version that has no label.
  init(labels: [String: String], defaults: SecurityPolicy = SecurityPolicy()) {
    enforced = read("enforce", labels, default: defaults.enforced, ifInvalid: .restricted)
    audited = read("audit", labels, default: defaults.audited, ifInvalid: .privileged)
    warned = read("warn", labels, default: defaults.warned, ifInvalid: .privileged)
    // Who says nothing of warnings is warned of what will be refused once a workload makes its pods.
    if labels[Self.label("enforce")] == enforced.level.rawValue, enforced.level > warned.level,
      labels[Self.label("warn")] == nil
    {
      warned.level = enforced.level
      if labels[Self.label("warn-version")] == nil { warned.version = enforced.version }
    }
  }

  /// Creates the policy of a namespace without labels.
  init(_ settings: PodSecuritySettings = PodSecuritySettings()) {
    enforced = SecurityLevel(setting: settings.enforce)
    audited = SecurityLevel(setting: settings.audit)
    warned = SecurityLevel(setting: settings.warn)
  }

  /// The three modes under the names of their labels.
  var modes: [(name: String, level: SecurityLevel)] {
    [("enforce", enforced), ("audit", audited), ("warn", warned)]
  }

  var isFullyPrivileged: Bool {
    enforced.level == .privileged && audited.level == .privileged && warned.level == .privileged
  }

  private mutating func read(
    _ mode: String, _ labels: [String: String], default fallback: SecurityLevel,
    ifInvalid invalid: SecurityLevel.Level
  ) -> SecurityLevel {
    var result = fallback
    if labels[Self.label(mode)] != nil { result.level = level(mode, labels) ?? invalid }
    if labels[Self.label(mode + "-version")] != nil { result.version = version(mode, labels) }
    return result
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
