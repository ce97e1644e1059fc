import JSONDocument

/// The Pod Security Standards: what of a pod a level forbids. Pure.
enum PodSecurity {
  /// One thing that is forbidden: what upstream calls it, and where it is.
  struct Violation: Sendable, Hashable {
    var reason: String
    var detail: String
  }

  /// - Parameters:
  ///   - metadata: of the pod or of the template.
  ///   - spec: of the pod.
  static func violations(metadata: JSONValue?, spec: JSONValue?, level: SecurityLevel)
    -> [Violation]
  {
    guard level.level != .privileged else { return [] }
    let pod = SecuredPod(metadata: metadata, spec: spec)
    // Some checks of the restricted level stand for a milder one of the baseline.
    let isRestricted = level.level == .restricted
    var found: [Violation?] = [pod.appArmor()]
    if !isRestricted || !level.has(22) { found.append(pod.capabilities()) }
    found.append(pod.hostNamespaces())
    if !isRestricted { found.append(pod.hostPaths()) }
    found.append(pod.hostPorts())
    if level.has(34) { found.append(pod.hostProbes()) }
    found.append(pod.privileged())
    if !isRestricted || !level.has(35) {
      found.append(pod.isRelaxed(level) ? nil : pod.procMount())
    }
    found.append(pod.seLinux(level))
    if !isRestricted || !level.has(19) { found.append(pod.seccomp(level)) }
    found += [pod.sysctls(level), pod.windowsHostProcess()]
    if isRestricted {
      if level.has(8) { found.append(pod.privilegeEscalation(level)) }
      if level.has(22) { found.append(pod.restrictedCapabilities(level)) }
      if level.has(35) { found.append(pod.procMount()) }
      found.append(pod.volumeTypes())
      if !pod.isRelaxed(level) {
        found.append(pod.runAsNonRoot())
        if level.has(23) { found.append(pod.runAsUser()) }
      }
      if level.has(19) { found.append(pod.restrictedSeccomp(level)) }
    }
    return found.compactMap { $0 }
  }

  /// The violations in one sentence; nil without any.
  static func text(_ violations: [Violation], level: SecurityLevel) -> String? {
    guard !violations.isEmpty else { return nil }
    let list = violations.map { violation in
      violation.detail.isEmpty ? violation.reason : "\(violation.reason) (\(violation.detail))"
    }
    return "PodSecurity \"\(level)\": \(list.joined(separator: ", "))"
  }

  /// Whether a change of a pod can make it forbidden: other containers, or other images.
  static func isSignificant(new: JSONValue, old: JSONValue) -> Bool {
    for list in ["containers", "initContainers"] {
      let before = old.at("spec", list)?.arrayValue ?? []
      let after = new.at("spec", list)?.arrayValue ?? []
      if before.map({ $0["image"] }) != after.map({ $0["image"] }) { return true }
    }
    let before = old.at("spec", "ephemeralContainers")?.arrayValue ?? []
    return (new.at("spec", "ephemeralContainers")?.arrayValue ?? []).contains { container in
      before.first { $0["name"] == container["name"] }?["image"] != container["image"]
    }
  }

  /// Where workloads have their pods' template; nil for kinds without.
  static func templatePath(group: String, resource: String) -> [String]? {
    switch (group, resource) {
    case ("", "podtemplates"): ["template"]
    case ("", "replicationcontrollers"), ("apps", "replicasets"), ("apps", "deployments"),
      ("apps", "daemonsets"), ("apps", "statefulsets"), ("batch", "jobs"):
      ["spec", "template"]
    case ("batch", "cronjobs"): ["spec", "jobTemplate", "spec", "template"]
    default: nil
    }
  }
}
