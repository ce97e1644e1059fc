import KubernetesCore

/// The labels and taints with which a kubelet registers its Node.
public enum NodeRegistration {
  private static let effects: [String] = ["NoSchedule", "PreferNoSchedule", "NoExecute"]
  /// The labels in Kubernetes' own domains that a kubelet may set.
  private static let kubeletLabels: Set<String> = [
    "kubernetes.io/hostname", "kubernetes.io/arch", "kubernetes.io/os",
    "beta.kubernetes.io/arch", "beta.kubernetes.io/os", "beta.kubernetes.io/instance-type",
    "node.kubernetes.io/instance-type", "failure-domain.beta.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone",
  ]

  /// Returns whether the NodeRestriction admission plugin lets a kubelet set the label `key`.
  public static func kubeletMaySet(label key: String) -> Bool {
    guard let slash = key.firstIndex(of: "/") else { return true }
    let domain = String(key[..<slash])
    func isWithin(_ parents: [String]) -> Bool {
      parents.contains { domain == $0 || domain.hasSuffix("." + $0) }
    }
    return !isWithin(["kubernetes.io", "k8s.io"]) || kubeletLabels.contains(key)
      || isWithin(["kubelet.kubernetes.io", "node.kubernetes.io"])
  }

  /// Parses `KEY=VALUE`.
  ///
  /// - Throws: `SettingError` if the label is malformed or a kubelet may not set it.
  public static func label(parsing text: String) throws -> (key: String, value: String) {
    let subject = "the label \(text.debugDescription)"
    guard text.contains("=") else { throw SettingError("\(subject) has no value; use KEY=VALUE") }
    let label = try pair(text[...], of: subject)
    guard kubeletMaySet(label: label.key) else {
      throw SettingError(
        "a kubelet may not set \(subject) (NodeRestriction); once the node is registered, run "
          + "`kubectl label node NAME \(text)`")
    }
    return label
  }

  /// Parses `KEY[=VALUE]:EFFECT`.
  ///
  /// - Throws: `SettingError` if the taint is malformed.
  public static func taint(parsing text: String) throws -> CoreV1.Taint {
    let subject = "the taint \(text.debugDescription)"
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 2, effects.contains(String(parts[1])) else {
      throw SettingError(
        "\(subject) is invalid; use KEY[=VALUE]:EFFECT with one of the effects "
          + effects.joined(separator: ", "))
    }
    let (key, value) = try pair(parts[0], of: subject)
    var taint = CoreV1.Taint([:])
    (taint.key, taint.effect) = (key, String(parts[1]))
    if !value.isEmpty { taint.value = value }
    return taint
  }

  /// Parses the taints of one node.
  ///
  /// - Throws: `SettingError` if one is malformed, or two have the same key and effect.
  public static func taints(parsing texts: [String]) throws -> [CoreV1.Taint] {
    try texts.map(taint(parsing:)).reduce(into: []) { taints, taint in
      guard !taints.contains(where: { ($0.key, $0.effect) == (taint.key, taint.effect) }) else {
        throw SettingError("the taint \(taint.key):\(taint.effect) is given twice; remove one")
      }
      taints.append(taint)
    }
  }

  private static func pair(_ text: Substring, of subject: String) throws -> (
    key: String, value: String
  ) {
    let key = String(text.prefix { $0 != "=" })
    let value = String(text.dropFirst(key.count + 1))
    guard Label.isValidKey(key) else {
      throw SettingError(
        "\(subject) has an invalid key; use [PREFIX/]NAME, with at most 63 letters, digits, -, _ "
          + "and . in NAME")
    }
    guard Label.isValidValue(value) else {
      throw SettingError(
        "\(subject) has an invalid value; use at most 63 letters, digits, -, _ and .")
    }
    return (key, value)
  }
}
