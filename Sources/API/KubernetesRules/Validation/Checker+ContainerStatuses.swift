import JSONDocument
import KubernetesCore

/// What a node's agent reports of the containers of a pod.
extension Validation.Checker {
  /// As whom a container runs.
  mutating func user(of status: JSONValue, _ field: String) {
    guard let user = status.at("user", "linux") else { return }
    let place = "\(field).user.linux"
    if value("spec.os.name") == "windows" {
      return add(.forbidden(place, "cannot be set for a windows pod"))
    }
    let identifiers: ClosedRange<Int64> = 0...Int64(Int32.max)
    for key in ["uid", "gid"] { within(user[key], "\(place).\(key)", identifiers) }
    for (index, group) in (user["supplementalGroups"]?.arrayValue ?? []).enumerated() {
      within(group, "\(place).supplementalGroups[\(index)]", identifiers)
    }
  }

  /// How the devices of a container are (KEP-4680).
  mutating func health(of device: JSONValue, in container: JSONValue?, _ field: String) {
    let name = device["name"]?.stringValue ?? ""
    let resources = container?["resources"]
    if name.hasPrefix("claim:") {
      let claims = (resources?["claims"]?.arrayValue ?? []).map { claim in
        let request = claim["request"]?.stringValue ?? ""
        return "claim:\(claim["name"]?.stringValue ?? "")" + (request.isEmpty ? "" : "/\(request)")
      }
      if container != nil, !claims.contains(name) {
        add(
          .invalid(
            "\(field).name", .string(name),
            "must match one of the container's resource claims in a format "
              + "'claim:<claimName>/<request>' or 'claim:<claimName>' if request is empty"))
      }
    } else if container != nil, resources?.at("requests", name) == nil {
      add(
        .invalid(
          "\(field).name", .string(name), "must match one of the container's resource requests"))
    }
    var seen: Set<JSONValue> = []
    for (index, resource) in (device["resources"]?.arrayValue ?? []).enumerated() {
      let place = "\(field).resources[\(index)]"
      oneOf(resource["health"] ?? "", "\(place).health", ["Healthy", "Unhealthy", "Unknown"])
      if let message = resource["message"]?.stringValue {
        required(.string(message), "\(place).message", "must be non-empty if specified")
        if message.utf8.count > 1024 { add(.tooLong("\(place).message", maximumBytes: 1024)) }
      }
      let id = resource["resourceID"] ?? ""
      if !seen.insert(id).inserted { add(.duplicate("\(place).resourceID", id)) }
    }
  }

  /// A container that ended runs again only where it may be started again.
  mutating func restarts(of containers: @autoclosure () -> [String: JSONValue], _ list: String) {
    let isOnce = list == "ephemeralContainerStatuses"
    let now = (object.at("status", list)?.arrayValue ?? []).byName
    // Seldom is anything asked of the specification: it is looked at once where it is.
    var allRestart: Bool?
    for (index, before) in (old?.at("status", list)?.arrayValue ?? []).enumerated() {
      let name = before["name"]?.stringValue ?? ""
      guard let end = before.at("state", "terminated"), let status = now[name],
        status.at("state", "terminated") == nil
      else { continue }
      if !isOnce {
        let restartsAll = allRestart ?? self.restartsAll
        allRestart = restartsAll
        if restartsAll || restarts(containers()[name], after: end["exitCode"]?.intValue ?? 0) {
          continue
        }
      }
      add(
        .forbidden(
          "status.\(list)[\(index)].state", "may not be transitioned to non-terminated state"))
    }
  }

  /// Whether the end of some container may start all of them again.
  private var restartsAll: Bool {
    for list in ["containers", "initContainers"] {
      for container in value("spec.\(list)")?.arrayValue ?? [] {
        let rules = container["restartPolicyRules"]?.arrayValue ?? []
        if rules.contains(where: { $0["action"] == "RestartAllContainers" }) { return true }
      }
    }
    return false
  }

  private func restarts(_ container: JSONValue?, after code: Int64) -> Bool {
    for rule in container?["restartPolicyRules"]?.arrayValue ?? [] {
      let isListed = rule.at("exitCodes", "values")?.arrayValue?.contains(.int(code)) ?? false
      if isListed == (rule.at("exitCodes", "operator") == "In") { return true }
    }
    switch container?["restartPolicy"] ?? value("spec.restartPolicy") {
    case "Never"?: return false
    case "OnFailure"?: return code != 0
    default: return true
    }
  }
}
