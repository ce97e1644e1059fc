import JSONDocument
import KubernetesCore

extension Validation.Checker {
  mutating func pod() {
    podAnnotations(object.at("metadata", "annotations"), object["spec"], "metadata.annotations")
    podSpec(object["spec"], "spec")
    annotatedProfiles(object.at("metadata", "annotations"), object["spec"], "spec")
    // Templates need not say whose tokens these are, or where the pod goes.
    if (object.at("spec", "serviceAccountName")?.stringValue ?? "").isEmpty { noTokens() }
    for list in ["containers", "initContainers"] {
      for (index, container) in (object["spec"]?[list]?.arrayValue ?? []).enumerated() {
        paddedImage(of: container, "spec.\(list)[\(index)]")
      }
    }
    if object.isMirrorPod, !(value("spec.resourceClaims")?.arrayValue ?? []).isEmpty {
      add(.forbidden(Self.wholeObject, "static pods do not support resource claims"))
    }
    guard isCreate else { return }
    if !(object.at("spec", "ephemeralContainers")?.arrayValue ?? []).isEmpty {
      add(.forbidden("spec.ephemeralContainers", "cannot be set on create"))
    }
    if !(object.at("spec", "schedulingGates")?.arrayValue ?? []).isEmpty,
      !(value("spec.nodeName")?.stringValue ?? "").isEmpty
    {
      add(
        .forbidden("spec.nodeName", "cannot be set until all schedulingGates have been cleared"))
    }
    annotatedFilters(object.at("metadata", "annotations"), object["spec"], "spec")
  }

  /// How upstream prints the path of an object as a whole.
  static let wholeObject = "[]"

  private mutating func noTokens() {
    for (index, volume) in (value("spec.volumes")?.arrayValue ?? []).enumerated() {
      let sources = volume.at("projected", "sources")?.arrayValue ?? []
      for (position, source) in sources.enumerated() where source["serviceAccountToken"] != nil {
        add(
          .forbidden(
            "spec.volumes[\(index)].projected.sources[\(position)].serviceAccountToken",
            "must not be specified when serviceAccountName is not set"))
      }
    }
  }

  mutating func podTemplate(at field: String, _ template: JSONValue?) {
    templateMetadata(at: field, template)
    podSpec(template?["spec"], "\(field).spec")
    annotatedProfiles(
      template?.at("metadata", "annotations"), template?["spec"], "\(field).spec")
    annotatedFilters(
      template?.at("metadata", "annotations"), template?["spec"], "\(field).spec")
    if !(template?.at("spec", "ephemeralContainers")?.arrayValue ?? []).isEmpty {
      add(
        .forbidden(
          "\(field).spec.ephemeralContainers",
          "ephemeral containers not allowed in pod template"))
    }
  }

  mutating func templateMetadata(at field: String, _ template: JSONValue?) {
    labels(template?.at("metadata", "labels"), "\(field).labels")
    let annotations = template?.at("metadata", "annotations")
    self.annotations(annotations, "\(field).annotations")
    podAnnotations(annotations, template?["spec"], "\(field).annotations")
  }

  // In the order in which upstream looks, which is that of the causes in a message.
  private mutating func podSpec(_ spec: JSONValue?, _ field: String) {
    let spec = spec ?? [:]
    let volumes = volumes(spec["volumes"], "\(field).volumes")
    if let claims = spec["resourceClaims"] { podClaims(claims, "\(field).resourceClaims") }
    containers(field, PodScope(spec: spec, volumes: volumes))
    podResources(spec, "\(field).resources")
    hostNetworkPorts(spec, field)
    oneOf(
      spec["restartPolicy"], "\(field).restartPolicy", inOrder: ["Always", "OnFailure", "Never"])
    oneOf(
      spec["dnsPolicy"], "\(field).dnsPolicy",
      inOrder: ["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"])
    if let selector = spec["nodeSelector"] { labels(selector, "\(field).nodeSelector") }
    podSecurityContext(spec, field)
    if let rules = spec["affinity"] { affinity(rules, "\(field).affinity") }
    dnsConfiguration(spec, "\(field).dnsConfig")
    gates(spec, field)
    if let constraints = spec["topologySpreadConstraints"] {
      topologySpread(constraints, "\(field).topologySpreadConstraints")
    }
    hostProcesses(spec, field)
    ownUsers(spec, field)
    for key in ["serviceAccountName", "nodeName"] {
      guard let name = spec[key]?.stringValue, !name.isEmpty else { continue }
      add(NameRules.dns1123Subdomain(name), "\(field).\(key)", .string(name))
    }
    within(
      spec["activeDeadlineSeconds"], "\(field).activeDeadlineSeconds", 1...Int64(Int32.max))
    hostNames(spec, field)
    tolerations(spec["tolerations"], "\(field).tolerations")
    if let aliases = spec["hostAliases"] { hostAliases(aliases, "\(field).hostAliases") }
    for key in ["priorityClassName", "runtimeClassName"] {
      guard let name = spec[key]?.stringValue, !name.isEmpty || key == "runtimeClassName" else {
        continue
      }
      add(NameRules.dns1123Subdomain(name), "\(field).\(key)", .string(name))
    }
    if let policy = spec["preemptionPolicy"], required(policy, "\(field).preemptionPolicy") {
      oneOf(
        policy, "\(field).preemptionPolicy", inOrder: ["PreemptLowerPriority", "Never"])
    }
    if let overhead = spec["overhead"] { resources(["limits": overhead], "\(field).overhead") }
    operatingSystem(spec, field)
  }

  private mutating func hostNames(_ spec: JSONValue, _ field: String) {
    for key in ["hostname", "subdomain"] {
      guard let name = spec[key]?.stringValue, !name.isEmpty else { continue }
      add(NameRules.dns1123Label(name), "\(field).\(key)", .string(name))
    }
    guard let host = spec["hostnameOverride"]?.stringValue else { return }
    let place = "\(field).hostnameOverride"
    for key in ["setHostnameAsFQDN", "hostNetwork"] where spec[key] == true {
      add(.forbidden(place, "may not be specified when \(key) is true"))
    }
    if host.utf8.count > 64 { add(.tooLong(place, maximumBytes: 64)) }
    add(NameRules.dns1123Subdomain(host), place, .string(host))
  }

  private mutating func hostAliases(_ value: JSONValue?, _ field: String) {
    for (index, alias) in (value?.arrayValue ?? []).enumerated() {
      let place = "\(field)[\(index)]"
      address(alias["ip"], "\(place).ip")
      for (position, host) in (alias["hostnames"]?.arrayValue ?? []).enumerated() {
        add(
          NameRules.dns1123Subdomain(host.stringValue ?? ""), "\(place).hostnames[\(position)]",
          host)
      }
    }
  }

  private mutating func gates(_ spec: JSONValue, _ field: String) {
    for (index, gate) in (spec["readinessGates"]?.arrayValue ?? []).enumerated() {
      let type = gate["conditionType"]?.stringValue ?? ""
      add(
        NameRules.qualifiedName(type), "\(field).readinessGates[\(index)].conditionType",
        .string(type))
    }
    if let group = spec["schedulingGroup"] { schedulingGroup(group, "\(field).schedulingGroup") }
    var names: Set<String> = []
    for (index, gate) in (spec["schedulingGates"]?.arrayValue ?? []).enumerated() {
      let place = "\(field).schedulingGates[\(index)]"
      let name = gate["name"]?.stringValue ?? ""
      add(NameRules.qualifiedName(name), place, .string(name))
      if !names.insert(name).inserted { add(.duplicate(place, .string(name))) }
    }
  }

  private mutating func dnsConfiguration(_ spec: JSONValue, _ field: String) {
    let config = spec["dnsConfig"]
    let servers = config?["nameservers"]?.arrayValue ?? []
    if spec["dnsPolicy"] == "None" {
      if config == nil {
        add(.required(field, "must provide `dnsConfig` when `dnsPolicy` is None"))
      } else if servers.isEmpty {
        add(
          .required(
            "\(field).nameservers",
            "must provide at least one DNS nameserver when `dnsPolicy` is None"))
      }
    }
    if servers.count > 3 {
      add(
        .invalid(
          "\(field).nameservers", .array(servers), "must not have more than 3 nameservers"))
    }
    for (index, server) in servers.enumerated() {
      address(server, "\(field).nameservers[\(index)]")
    }
    let searches = config?["searches"]?.arrayValue ?? []
    if searches.count > 32 {
      add(
        .invalid(
          "\(field).searches", .array(searches), "must not have more than 32 search paths"))
    }
    let length = searches.reduce(max(0, searches.count - 1)) {
      $0 + ($1.stringValue ?? "").utf8.count
    }
    if length > 2048 {
      add(
        .invalid(
          "\(field).searches", .array(searches),
          "must not have more than 2048 characters (including spaces) in the search list"))
    }
    for (index, search) in searches.enumerated() where search != "." {
      var text = search.stringValue ?? ""
      if text.hasSuffix(".") { text.removeLast() }
      add(
        NameRules.dns1123SubdomainWithUnderscore(text), "\(field).searches[\(index)]",
        .string(text))
    }
    for (index, option) in (config?["options"]?.arrayValue ?? []).enumerated()
    where (option["name"]?.stringValue ?? "").isEmpty {
      add(.required("\(field).options[\(index)]", "must not be empty"))
    }
  }

  mutating func address(_ value: JSONValue?, _ field: @autoclosure () -> String) {
    add(IPAddress.problems(value?.stringValue ?? ""), field(), value ?? "")
  }
}
