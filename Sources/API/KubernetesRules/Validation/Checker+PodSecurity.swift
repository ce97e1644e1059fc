import JSONDocument
import KubernetesCore
import KubernetesSchema

/// What pods and containers may do on their node.
extension Validation.Checker {
  private static let identifiers: ClosedRange<Int64> = 0...Int64(Int32.max)

  private static let profileTypes = ["Localhost", "RuntimeDefault", "Unconfined"]

  /// What seccomp or AppArmor confines with, which may be a file of the node.
  private mutating func profile(_ key: String, of context: JSONValue?, _ field: String) {
    guard let profile = context?[key] else { return }
    let isSeccomp = key == "seccompProfile"
    let name = isSeccomp ? "seccomp" : "AppArmor"
    let type = profile["type"]?.stringValue ?? ""
    if required(.string(type), "\(field).\(key).type", "type is required when \(key) is set") {
      oneOf(.string(type), "\(field).\(key).type", Self.profileTypes)
    }
    let place = "\(field).\(key).localhostProfile"
    let path = profile["localhostProfile"]?.stringValue
    guard type == "Localhost" else {
      if let path, isSeccomp || Self.profileTypes.contains(type) {
        add(
          .invalid(
            place, isSeccomp ? HeldForm.of(profile, "core.v1.SeccompProfile") : .string(path),
            "can only be set when \(name) type is Localhost"))
      }
      return
    }
    guard let path, isSeccomp || !path.isEmpty else {
      return add(.required(place, "must be set when \(name) type is Localhost"))
    }
    guard !isSeccomp else { return localPath(path, place) }
    if path.first?.isWhitespace == true || path.last?.isWhitespace == true {
      add(.invalid(place, .string(path), "must not be padded with whitespace"))
    }
    if path.utf8.count > 4095 { add(.tooLong(place, maximumBytes: 4095)) }
  }

  mutating func podSecurityContext(_ spec: JSONValue, _ field: String) {
    let context = spec["securityContext"]
    let place = "\(field).securityContext"
    for key in ["fsGroup", "runAsUser", "runAsGroup"] {
      within(context?[key], "\(place).\(key)", Self.identifiers)
    }
    for (index, group) in (context?["supplementalGroups"]?.arrayValue ?? []).enumerated() {
      within(group, "\(place).supplementalGroups[\(index)]", Self.identifiers)
    }
    if spec["shareProcessNamespace"] == true, spec["hostPID"] == true {
      add(
        .invalid(
          "\(place).shareProcessNamespace", true,
          "ShareProcessNamespace and HostPID cannot both be enabled"))
    }
    kernelParameters(spec, "\(place).sysctls")
    oneOf(
      context?["fsGroupChangePolicy"], "\(place).fsGroupChangePolicy", ["Always", "OnRootMismatch"])
    profile("seccompProfile", of: context, place)
    windowsOptions(context?["windowsOptions"], "\(place).windowsOptions")
    profile("appArmorProfile", of: context, place)
    oneOf(
      context?["supplementalGroupsPolicy"], "\(place).supplementalGroupsPolicy",
      ["Merge", "Strict"])
    // `MountOption` comes with a feature that is not on yet (KEP-1710).
    oneOf(context?["seLinuxChangePolicy"], "\(place).seLinuxChangePolicy", ["Recursive"])
  }

  private mutating func kernelParameters(_ spec: JSONValue, _ field: String) {
    var parameters: Set<String> = []
    let values = spec.at("securityContext", "sysctls")?.arrayValue ?? []
    for (index, value) in values.enumerated() {
      let place = "\(field)[\(index)].name"
      let given = value["name"]?.stringValue ?? ""
      let name = given.map { $0 == "/" ? "." : String($0) }.joined()
      if given.isEmpty {
        add(.required(place))
      } else if !Self.isKernelParameter(given) {
        add(
          .invalid(
            place, .string(given),
            "must have at most 253 characters and match regex "
              + "^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$"))
      } else if !parameters.insert(name).inserted {
        add(.duplicate(place, .string(given)))
      }
      for (key, isSeparate) in [
        ("hostNetwork", name.hasPrefix("net.")), ("hostIPC", Self.isOfNamespaceIPC(name)),
      ] where isSeparate && spec[key] == true {
        add(
          .invalid(place, .string(given), "may not be specified when '\(key)' is true"))
      }
    }
  }

  /// Whether a namespace for interprocess communication has a value of its own.
  private static func isOfNamespaceIPC(_ name: String) -> Bool {
    ["kernel.shm", "kernel.msg", "fs.mqueue."].contains(where: name.hasPrefix)
      || name == "kernel.sem"
  }

  private static func isKernelParameter(_ name: String) -> Bool {
    name.utf8.count <= 253
      && name.split(
        omittingEmptySubsequences: false, whereSeparator: { $0 == "." || $0 == "/" }
      ).allSatisfy { part in
        guard part.utf8.first != UInt8(ascii: "_"), part.utf8.last != UInt8(ascii: "_") else {
          return false
        }
        return NameRules.isLabelSyntax(
          part.utf8.map { $0 == UInt8(ascii: "_") ? UInt8(ascii: "-") : $0 })
      }
  }

  mutating func containerSecurity(_ context: JSONValue?, _ field: String, spec: JSONValue) {
    guard let context else { return }
    if context["privileged"] == true, !allowsPrivileged {
      add(.forbidden("\(field).privileged", "disallowed by cluster policy"))
    }
    for key in ["runAsUser", "runAsGroup"] {
      within(context[key], "\(field).\(key)", Self.identifiers)
    }
    oneOf(context["procMount"], "\(field).procMount", ["Default", "Unmasked"])
    if context["procMount"] == "Unmasked", spec["hostUsers"] != false {
      add(
        .invalid(
          "\(field).procMount", "Unmasked", "`hostUsers` must be false to use `Unmasked`"))
    }
    profile("seccompProfile", of: context, field)
    if context["allowPrivilegeEscalation"] == false {
      let shown = HeldForm.of(context, "core.v1.SecurityContext")
      if context["privileged"] == true {
        add(
          .invalid(
            field, shown,
            "cannot set `allowPrivilegeEscalation` to false and `privileged` to true"))
      }
      if context.at("capabilities", "add")?.arrayValue?.contains("CAP_SYS_ADMIN") == true {
        add(
          .invalid(
            field, shown,
            "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN"))
      }
    }
    windowsOptions(context["windowsOptions"], "\(field).windowsOptions")
    profile("appArmorProfile", of: context, field)
  }

  /// Who has users of its own has none of the host's namespaces, nor its block devices.
  mutating func ownUsers(_ spec: JSONValue, _ field: String) {
    guard spec["hostUsers"] == false else { return }
    let detail = "when `hostUsers` is false"
    // Upstream writes two of these names as its own code does.
    for (key, name) in [
      ("hostNetwork", "hostNetwork"), ("hostPID", "HostPID"), ("hostIPC", "HostIPC"),
    ] where spec[key] == true {
      add(.forbidden("\(field).\(name)", detail))
    }
    for list in Self.containerLists {
      for (index, container) in (spec[list]?.arrayValue ?? []).enumerated()
      where !(container["volumeDevices"]?.arrayValue ?? []).isEmpty {
        add(.forbidden("\(field).\(list)[\(index)].volumeDevices", detail))
      }
    }
  }

  static let containerLists = ["initContainers", "containers", "ephemeralContainers"]
}
