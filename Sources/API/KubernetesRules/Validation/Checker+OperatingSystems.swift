import JSONDocument
import KubernetesCore

/// What pods of Linux and of Windows can't have, each of the other's.
extension Validation.Checker {
  mutating func operatingSystem(_ spec: JSONValue, _ field: String) {
    guard let system = spec["os"] else { return }
    let name = system["name"]?.stringValue ?? ""
    guard required(.string(name), "\(field).os.name") else { return }
    oneOf(.string(name), "\(field).os", ["linux", "windows"])
    var contexts = [(spec["securityContext"], "\(field).securityContext")]
    for list in Self.containerLists {
      for (index, container) in (spec[list]?.arrayValue ?? []).enumerated() {
        contexts.append(
          (container["securityContext"], "\(field).\(list)[\(index)].securityContext"))
      }
    }
    switch name {
    case "linux":
      for (context, place) in contexts where context?["windowsOptions"] != nil {
        add(
          .forbidden(
            "\(place).windowsOptions", "windows options cannot be set for a linux pod"))
      }
    case "windows":
      let detail = "cannot be set for a windows pod"
      for key in ["hostUsers", "shareProcessNamespace"] where spec[key] != nil {
        add(.forbidden("\(field).\(key)", detail))
      }
      for key in ["hostPID", "hostIPC"] where spec[key] == true {
        add(.forbidden("\(field).\(key)", detail))
      }
      for (position, (context, place)) in contexts.enumerated() {
        let keys = position == 0 ? Self.linuxPodFields : Self.linuxContainerFields
        for key in keys where context?[key].map({ $0 != [] }) ?? false {
          add(.forbidden("\(place).\(key)", detail))
        }
      }
    default: break
    }
  }

  private static let linuxPodFields = [
    "appArmorProfile", "seLinuxOptions", "seccompProfile", "fsGroup", "fsGroupChangePolicy",
    "sysctls", "runAsUser", "runAsGroup", "supplementalGroups", "supplementalGroupsPolicy",
    "seLinuxChangePolicy",
  ]
  private static let linuxContainerFields = [
    "appArmorProfile", "seLinuxOptions", "seccompProfile", "capabilities",
    "readOnlyRootFilesystem", "privileged", "allowPrivilegeEscalation", "procMount", "runAsUser",
    "runAsGroup",
  ]

  mutating func windowsOptions(_ options: JSONValue?, _ field: String) {
    guard let options else { return }
    if let name = options["gmsaCredentialSpecName"]?.stringValue {
      add(
        NameRules.dns1123Subdomain(name), "\(field).gmsaCredentialSpecName", .string(name))
    }
    if let text = options["gmsaCredentialSpec"]?.stringValue {
      let place = "\(field).gmsaCredentialSpec"
      if text.isEmpty {
        add(.invalid(place, .string(text), "gmsaCredentialSpec cannot be an empty string"))
      } else if text.utf8.count > 64 * 1024 {
        add(.invalid(place, .string(text), "gmsaCredentialSpec size must be under 64 KiB"))
      }
    }
    if let name = options["runAsUserName"]?.stringValue, let problem = Self.userProblem(name) {
      add(.invalid("\(field).runAsUserName", .string(name), "runAsUserName\(problem)"))
    }
  }

  /// What is wrong with `DOMAIN\user`, of which the domain may be left out.
  private static func userProblem(_ name: String) -> String? {
    if name.isEmpty { return " cannot be an empty string" }
    if name.unicodeScalars.contains(where: { $0.value < 0x20 || (0x7F...0x9F).contains($0.value) })
    {
      return " cannot contain control characters"
    }
    let parts = name.split(separator: "\\", omittingEmptySubsequences: false)
    guard parts.count <= 2, let user = parts.last else {
      return " cannot contain more than one backslash"
    }
    if parts.count == 2 {
      let domain = String(parts[0])
      if domain.utf8.count >= 256 {
        return "'s Domain length must be under 256 characters"
      }
      let isNetBIOS =
        (1...15).contains(domain.utf8.count) && !domain.hasPrefix(".")
        && !domain.contains(where: "\\/:*?<>|".contains)
      if !isNetBIOS, !isDomain(domain) {
        return "'s Domain doesn't match the NetBios nor the DNS format"
      }
    }
    if user.isEmpty { return "'s User cannot be empty" }
    if user.utf8.count > 104 { return "'s User length must not be longer than 104 characters" }
    if user.allSatisfy({ $0 == "." || $0 == " " }) {
      return "'s User cannot contain only periods or spaces"
    }
    if user.contains(where: "\"/\\:;|=,+*?<>@[]".contains) {
      return "'s User cannot contain the following characters: \"/\\:;|=,+*?<>@[]"
    }
    return nil
  }

  private static func isDomain(_ name: String) -> Bool {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false)
    return !name.isEmpty
      && parts.allSatisfy { part in
        !part.isEmpty && part.utf8.count <= 63 && !part.hasPrefix("-") && !part.hasSuffix("-")
          && part.utf8.allSatisfy { NameRules.isAlphanumeric($0) || $0 == UInt8(ascii: "-") }
      }
  }

  /// Containers that are processes of their host: all of a pod's or none, in the host's network, and
  /// only where privileged ones are allowed.
  mutating func hostProcesses(_ spec: JSONValue, _ field: String) {
    let ofPod = spec.at("securityContext", "windowsOptions", "hostProcess")
    var count = 0
    var hostCount = 0
    for list in Self.containerLists {
      for (index, container) in (spec[list]?.arrayValue ?? []).enumerated() {
        count += 1
        let own = container.at("securityContext", "windowsOptions", "hostProcess")
        if (own ?? ofPod) == true { hostCount += 1 }
        guard let own, let ofPod, own != ofPod else { continue }
        add(
          .invalid(
            "\(field).\(list)[\(index)].securityContext.windowsOptions.hostProcess", own,
            "pod hostProcess value must be identical if both are specified, was \(ofPod.text)"))
      }
    }
    guard hostCount > 0 else { return }
    if hostCount != count {
      add(
        .invalid(
          field, "",
          "If pod contains any hostProcess containers then all containers must be HostProcess "
            + "containers"))
    }
    if spec["hostNetwork"] != true {
      add(
        .invalid(
          "\(field).hostNetwork", false,
          "hostNetwork must be true if pod contains any hostProcess containers"))
    }
    if !allowsPrivileged {
      add(.forbidden(field, "hostProcess containers are disallowed by cluster policy"))
    }
  }
}
