import JSONDocument
import KubernetesCore

/// The containers of a pod: which there may be, and what every one of them is asked for.
extension Validation.Checker {
  /// What containers are judged by besides themselves.
  struct PodScope {
    let spec: JSONValue
    /// The volumes that can be mounted, by name: those with which nothing is wrong.
    let volumes: [String: JSONValue]
    /// The first volume of each name, whatever is wrong with it; empty where nothing is.
    let listedVolumes: [String: JSONValue]

    init(spec: JSONValue, volumes: [String: JSONValue]) {
      self.spec = spec
      self.volumes = volumes
      let all = spec["volumes"]?.arrayValue ?? []
      listedVolumes = all.count == volumes.count ? [:] : all.byName
    }
  }

  mutating func containers(_ field: String, _ pod: PodScope) {
    let containers = pod.spec["containers"]?.arrayValue ?? []
    if containers.isEmpty { add(.required("\(field).containers")) }
    var names: Set<String> = []
    var hostPorts: Set<String> = []
    for (index, container) in containers.enumerated() {
      let place = "\(field).containers[\(index)]"
      self.container(container, place, pod)
      let name = container["name"]?.stringValue ?? ""
      if !names.insert(name).inserted { add(.duplicate("\(place).name", .string(name))) }
      hooksAndProbes(of: container, place, pod)
      if container["restartPolicy"] != nil
        || !(container["restartPolicyRules"]?.arrayValue ?? []).isEmpty
      {
        restartPolicy(of: container, place)
      }
      self.hostPorts(of: container, place, &hostPorts)
    }
    initContainers(field, pod, names: names)
    ephemeralContainers(field, pod)
  }

  private mutating func initContainers(_ field: String, _ pod: PodScope, names: Set<String>) {
    guard pod.spec["initContainers"] != nil else { return }
    var names = names
    let wasRestarted = wasRestarted(field)
    for (index, container) in (pod.spec["initContainers"]?.arrayValue ?? []).enumerated() {
      let place = "\(field).initContainers[\(index)]"
      self.container(container, place, pod)
      let isSidecar = container["restartPolicy"] == "Always"
      if container["restartPolicy"] != nil { restartPolicy(of: container, place) }
      let name = container["name"]?.stringValue ?? ""
      if !name.isEmpty, !names.insert(name).inserted {
        add(.duplicate("\(place).name", .string(name)))
      }
      // They run one by one, so each has the host's ports for itself; upstream calls each the first.
      var hostPorts: Set<String> = []
      self.hostPorts(of: container, "\(field).initContainers[0]", &hostPorts)
      if isSidecar {
        hooksAndProbes(of: container, place, pod)
        continue
      }
      for key in ["lifecycle", "livenessProbe", "readinessProbe", "startupProbe"]
      where container[key] != nil {
        add(
          .forbidden(
            "\(place).\(key)", "may not be set for init containers without restartPolicy=Always"))
      }
      for (position, policy) in (container["resizePolicy"]?.arrayValue ?? []).enumerated()
      where policy["restartPolicy"] == "RestartContainer" && !wasRestarted {
        add(
          .invalid(
            "\(place).resizePolicy[\(position)].restartPolicy", "RestartContainer",
            "must not be set to 'RestartContainer' for non-sidecar initContainers"))
      }
    }
  }

  /// Whether an init container of the pod as it was would be started again to be given more, which
  /// older servers took: who has such a pod keeps it.
  private func wasRestarted(_ field: String) -> Bool {
    guard !isCreate else { return false }
    let path = field.split(separator: ".").map(String.init) + ["initContainers"]
    return (old?.at(path: path)?.arrayValue ?? []).contains {
      $0["restartPolicy"] != "Always" && Self.restartsOnResize($0)
    }
  }

  static func restartsOnResize(_ container: JSONValue) -> Bool {
    (container["resizePolicy"]?.arrayValue ?? []).contains {
      $0["restartPolicy"] == "RestartContainer"
    }
  }

  /// What an ephemeral container may have; what is added to containers one day is not for it.
  private static let ephemeralFields: Set<String> = [
    "args", "command", "env", "envFrom", "image", "imagePullPolicy", "name", "securityContext",
    "stdin", "stdinOnce", "targetContainerName", "terminationMessagePath",
    "terminationMessagePolicy", "tty", "volumeDevices", "volumeMounts", "workingDir",
  ]

  private mutating func ephemeralContainers(_ field: String, _ pod: PodScope) {
    let containers = pod.spec["ephemeralContainers"]?.arrayValue ?? []
    guard !containers.isEmpty else { return }
    let targets = Set(
      ["containers", "initContainers"].flatMap { pod.spec[$0]?.arrayValue ?? [] }
        .map { $0["name"]?.stringValue ?? "" })
    var names = targets
    for (index, container) in containers.enumerated() {
      let place = "\(field).ephemeralContainers[\(index)]"
      self.container(container, place, pod)
      if resource.kind == "Pod" { paddedImage(of: container, place) }
      let name = container["name"]?.stringValue ?? ""
      if !names.insert(name).inserted { add(.duplicate("\(place).name", .string(name))) }
      if let target = container["targetContainerName"]?.stringValue, !target.isEmpty,
        !targets.contains(target)
      {
        add(.notFound("\(place).targetContainerName", .string(target)))
      }
      let reason = "cannot be set for an Ephemeral Container"
      for (key, value) in container.objectValue ?? [:]
      where !Self.ephemeralFields.contains(key) && (value != [:] || key == "lifecycle") {
        add(.forbidden("\(place).\(key)", reason))
      }
      for (position, mount) in (container["volumeMounts"]?.arrayValue ?? []).enumerated() {
        for key in ["subPath", "subPathExpr"] where !(mount[key]?.stringValue ?? "").isEmpty {
          add(.forbidden("\(place).volumeMounts[\(position)].\(key)", reason))
        }
      }
    }
  }

  /// Templates may have a blank for what is filled in later, pods may not.
  mutating func paddedImage(of container: JSONValue, _ field: @autoclosure () -> String) {
    let image = container["image"]?.stringValue ?? ""
    guard image.first?.isWhitespace == true || image.last?.isWhitespace == true else { return }
    add(
      .invalid("\(field()).image", .string(image), "must not have leading or trailing whitespace"))
  }

  private mutating func container(_ container: JSONValue, _ field: String, _ pod: PodScope) {
    requiredName(container["name"], "\(field).name", NameRules.dns1123Label)
    let image = container["image"]?.stringValue ?? ""
    required(.string(image), "\(field).image")
    oneOf(
      container["terminationMessagePolicy"], "\(field).terminationMessagePolicy",
      inOrder: ["File", "FallbackToLogsOnError"])
    if let list = container["ports"] { ports(list, "\(field).ports") }
    environment(container, field, pod)
    mounts(container, field, pod)
    devices(container, field, pod)
    oneOf(
      container["imagePullPolicy"], "\(field).imagePullPolicy", ["Always", "IfNotPresent", "Never"])
    resources(container["resources"], "\(field).resources")
    if container.at("resources", "claims") != nil {
      claims(of: container["resources"], "\(field).resources.claims", spec: pod.spec)
    }
    if let policy = container["resizePolicy"] {
      resizePolicy(policy, "\(field).resizePolicy", spec: pod.spec)
    }
    if let context = container["securityContext"] {
      containerSecurity(context, "\(field).securityContext", spec: pod.spec)
    }
  }

  /// When a container is started again, other than its pod says (KEP-5307).
  private mutating func restartPolicy(of container: JSONValue, _ field: String) {
    if container["restartPolicy"] == nil {
      add(
        .required(
          "\(field).restartPolicy", "must specify restartPolicy when restart rules are used"))
    }
    oneOf(container["restartPolicy"], "\(field).restartPolicy", ["Always", "OnFailure", "Never"])
    let rules = container["restartPolicyRules"]?.arrayValue ?? []
    let place = "\(field).restartPolicyRules"
    if rules.count > 20 { add(.tooMany(place, rules.count, maximum: 20)) }
    for (index, rule) in rules.enumerated() {
      oneOf(rule["action"] ?? "", "\(place)[\(index)].action", ["Restart", "RestartAllContainers"])
      let field = "\(place)[\(index)].exitCodes"
      guard let codes = rule["exitCodes"] else {
        add(.required(field, "must be specified"))
        continue
      }
      oneOf(codes["operator"] ?? "", "\(field).operator", ["In", "NotIn"])
      let count = codes["values"]?.arrayValue?.count ?? 0
      if count > 255 { add(.tooMany("\(field).values", count, maximum: 255)) }
    }
  }

  private mutating func ports(_ value: JSONValue?, _ field: String) {
    var names: Set<String> = []
    for (index, port) in (value?.arrayValue ?? []).enumerated() {
      let place = "\(field)[\(index)]"
      if let name = port["name"]?.stringValue, !name.isEmpty {
        let problems = Self.portNameProblems(name)
        add(problems, "\(place).name", .string(name))
        if problems.isEmpty, !names.insert(name).inserted {
          add(.duplicate("\(place).name", .string(name)))
        }
      }
      if port["containerPort"]?.intValue ?? 0 == 0 {
        add(.required("\(place).containerPort"))
      } else {
        self.port(port["containerPort"], "\(place).containerPort")
      }
      if port["hostPort"] != 0 { self.port(port["hostPort"], "\(place).hostPort") }
      oneOf(port["protocol"], "\(place).protocol", ["SCTP", "TCP", "UDP"])
    }
  }

  /// Two containers can't have one port of their host.
  private mutating func hostPorts(
    of container: JSONValue, _ field: String, _ taken: inout Set<String>
  ) {
    for (index, port) in (container["ports"]?.arrayValue ?? []).enumerated() {
      guard let number = port["hostPort"]?.intValue, number != 0 else { continue }
      let key =
        "\(port["protocol"]?.stringValue ?? "")/\(port["hostIP"]?.stringValue ?? "")/\(number)"
      if !taken.insert(key).inserted {
        add(.duplicate("\(field).ports[\(index)].hostPort", .string(key)))
      }
    }
  }

  /// Who is in the host's network listens at the host's ports. Templates may leave out what pods are
  /// given.
  mutating func hostNetworkPorts(_ spec: JSONValue, _ field: String) {
    guard spec["hostNetwork"] == true else { return }
    for (index, container) in (spec["containers"]?.arrayValue ?? []).enumerated() {
      for (position, port) in (container["ports"]?.arrayValue ?? []).enumerated() {
        let host = port["hostPort"]?.intValue ?? 0
        guard host != port["containerPort"]?.intValue ?? 0, host != 0 || resource.kind == "Pod"
        else { continue }
        add(
          .invalid(
            "\(field).containers[\(index)].ports[\(position)].hostPort", .int(host),
            "must match `containerPort` when `hostNetwork` is true"))
      }
    }
  }

  /// IANA service names: at most 15 of a-z, 0-9 and single hyphens, with a letter.
  static func portNameProblems(_ name: String) -> [String] {
    var problems: [String] = []
    if name.utf8.count > 15 { problems.append("must be no more than 15 characters") }
    let isPlain = name.utf8.allSatisfy {
      NameRules.isLowerAlphanumeric($0) || $0 == UInt8(ascii: "-")
    }
    if !isPlain || name.isEmpty {
      problems.append(
        "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)")
    }
    if !name.utf8.contains(where: { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }) {
      problems.append("must contain at least one letter (a-z)")
    }
    if NameRules.has(UInt8(ascii: "-"), twiceInARow: name) {
      problems.append("must not contain consecutive hyphens")
    }
    if name.hasPrefix("-") || name.hasSuffix("-") {
      problems.append("must not begin or end with a hyphen")
    }
    return problems
  }
}
