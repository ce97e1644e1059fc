import JSONDocument
import KubernetesCore

extension Validation.Checker {
  private static let sourceRanges = "service.beta.kubernetes.io/load-balancer-source-ranges"
  private static let onlyBalanced = "may only be used when `type` is 'LoadBalancer'"
  private static let setOnce: String = "may not change once set"

  mutating func service() {
    let spec = object["spec"]
    let type = spec?["type"]?.stringValue ?? ""
    let isHeadless = Self.isHeadless(object)
    let ports = spec?["ports"]?.arrayValue ?? []
    topology()
    if ports.isEmpty, !isHeadless, type != "ExternalName" { add(.required("spec.ports")) }
    if isHeadless, type == "LoadBalancer" || type == "NodePort" {
      add(
        .invalid("spec.clusterIPs[0]", "None", "may not be set to 'None' for \(type) services"))
    }
    if type == "ExternalName" { alias(spec) }
    servicePorts(ports)
    labels(spec?["selector"], "spec.selector")
    affinity(spec)
    errors += Validation.serviceAddresses(spec)
    for (index, ip) in (spec?["externalIPs"]?.arrayValue ?? []).enumerated() {
      let field = "spec.externalIPs[\(index)]"
      address(ip, field)
      notSpecial(ip, field)
    }
    oneOf(spec?["type"], "spec.type", ["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"])
    numbers(of: ports, type: type)
    balancing(spec, type: type)
    traffic(spec, type: type)
  }

  /// Whether a Service has no address of its own, but those of its endpoints.
  private static func isHeadless(_ service: JSONValue) -> Bool {
    let addresses = service.at("spec", "clusterIPs")?.arrayValue ?? []
    return addresses.isEmpty
      ? service.at("spec", "clusterIP") == "None" : addresses == ["None"]
  }

  private mutating func alias(_ spec: JSONValue?) {
    for key in ["clusterIPs", "ipFamilies", "ipFamilyPolicy"] {
      guard let value = spec?[key], value != [] else { continue }
      add(.forbidden("spec.\(key)", "may not be set for ExternalName services"))
    }
    let name = spec?["externalName"]?.stringValue ?? ""
    let host = name.hasSuffix(".") ? String(name.dropLast()) : name
    if required(.string(host), "spec.externalName") {
      add(NameRules.dns1123Subdomain(host), "spec.externalName", .string(host))
    }
  }

  private mutating func servicePorts(_ ports: [JSONValue]) {
    var names: Set<String> = []
    for (index, port) in ports.enumerated() {
      let field = "spec.ports[\(index)]"
      let name = port["name"]?.stringValue ?? ""
      if !name.isEmpty {
        add(NameRules.dns1123Label(name), "\(field).name", .string(name))
        if !names.insert(name).inserted { add(.duplicate("\(field).name", .string(name))) }
      } else if ports.count > 1 {
        add(.required("\(field).name"))
      }
      self.port(port["port"] ?? 0, "\(field).port")
      if required(port["protocol"], "\(field).protocol") {
        oneOf(port["protocol"], "\(field).protocol", ["SCTP", "TCP", "UDP"])
      }
      targetPort(port["targetPort"], "\(field).targetPort")
      if let text = port["appProtocol"]?.stringValue {
        add(NameRules.qualifiedName(text), "\(field).appProtocol", .string(text))
      }
    }
  }

  /// No two ports have the same number, inside or on the nodes, for one protocol.
  private mutating func numbers(of ports: [JSONValue], type: String) {
    func field(_ index: Int) -> String { "spec.ports[\(index)]" }
    let held = ports.enumerated().filter { $1["nodePort"]?.intValue ?? 0 != 0 }
    for (index, _) in held where type == "ClusterIP" {
      add(.forbidden("\(field(index)).nodePort", "may not be used when `type` is 'ClusterIP'"))
    }
    var seen: Set<[JSONValue]> = []
    for (index, port) in held {
      let node = port["nodePort"] ?? 0
      if !seen.insert([port["protocol"] ?? "", node]).inserted {
        add(.duplicate("\(field(index)).nodePort", node))
      }
    }
    seen = []
    for (index, port) in ports.enumerated() {
      let (transport, number) = (port["protocol"] ?? "", port["port"] ?? 0)
      if seen.insert([transport, number]).inserted { continue }
      // Upstream shows a port that has nothing else.
      add(
        .duplicate(
          field(index),
          [
            "Name": "", "Protocol": transport, "AppProtocol": .null, "Port": number,
            "TargetPort": 0, "NodePort": 0,
          ]))
    }
  }

  private mutating func affinity(_ spec: JSONValue?) {
    oneOf(spec?["sessionAffinity"], "spec.sessionAffinity", ["ClientIP", "None"])
    guard spec?["sessionAffinity"] == "ClientIP",
      let seconds = spec?.at("sessionAffinityConfig", "clientIP", "timeoutSeconds")?.intValue,
      !(1...86_400).contains(seconds)
    else { return }
    add(
      .invalid(
        "spec.sessionAffinityConfig.clientIP.timeoutSeconds", .int(seconds),
        "must be greater than 0 and less than 86400"))
  }

  /// What only load balancers have.
  private mutating func balancing(_ spec: JSONValue?, type: String) {
    let isBalanced = type == "LoadBalancer"
    let ranges = spec?["loadBalancerSourceRanges"]?.arrayValue ?? []
    if !ranges.isEmpty {
      let field = "spec.LoadBalancerSourceRanges"
      if !isBalanced { add(.forbidden(field, Self.onlyBalanced)) }
      for (index, range) in ranges.enumerated() {
        self.range((range.stringValue ?? "").trimmingSpaces, "\(field)[\(index)]")
      }
    } else if let text = object.at("metadata", "annotations", Self.sourceRanges)?.stringValue {
      // What the field was before it was one.
      let field = "metadata.annotations[\(Self.sourceRanges)]"
      if !isBalanced { add(.forbidden(field, Self.onlyBalanced)) }
      if !text.trimmingSpaces.isEmpty {
        for range in text.split(separator: ",", omittingEmptySubsequences: false) {
          self.range(String(range).trimmingSpaces, field)
        }
      }
    }
    if !isBalanced, spec?["allocateLoadBalancerNodePorts"] != nil {
      add(.forbidden("spec.allocateLoadBalancerNodePorts", Self.onlyBalanced))
    }
    guard let name = spec?["loadBalancerClass"]?.stringValue else { return }
    if isBalanced {
      add(NameRules.qualifiedName(name), "spec.loadBalancerClass", .string(name))
    } else {
      add(.forbidden("spec.loadBalancerClass", Self.onlyBalanced))
    }
  }

  private mutating func traffic(_ spec: JSONValue?, type: String) {
    let hasExternal = !(spec?["externalIPs"]?.arrayValue ?? []).isEmpty
    let isReachable =
      type == "NodePort" || type == "LoadBalancer" || type == "ClusterIP" && hasExternal
    let policy = spec?["externalTrafficPolicy"] ?? ""
    if isReachable {
      oneOf(policy, "spec.externalTrafficPolicy", ["Cluster", "Local"])
    } else if policy != "" {
      add(
        .invalid(
          "spec.externalTrafficPolicy", policy,
          "may only be set for externally-accessible services"))
    }
    if let check = spec?["healthCheckNodePort"]?.intValue, check != 0 {
      if type == "LoadBalancer", policy == "Local" {
        port(.int(check), "spec.healthCheckNodePort")
      } else {
        add(
          .invalid(
            "spec.healthCheckNodePort", .int(check),
            "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'"))
      }
    }
    oneOf(spec?["internalTrafficPolicy"], "spec.internalTrafficPolicy", ["Cluster", "Local"])
    oneOf(
      spec?["trafficDistribution"], "spec.trafficDistribution",
      inOrder: ["PreferClose", "PreferSameZone", "PreferSameNode"])
  }

  /// An annotation and its older name say the same.
  private mutating func topology() {
    let prefix = "service.kubernetes.io/topology-"
    let annotations = object.at("metadata", "annotations")
    guard let mode = annotations?["\(prefix)mode"],
      let hints = annotations?["\(prefix)aware-hints"],
      mode != hints
    else { return }
    add(
      .invalid(
        "metadata.annotations[\(prefix)mode]", mode,
        "must match annotations[\(prefix)aware-hints] when both are specified"))
  }

  /// What a Service was given stays, unless it becomes an alias or stops being one; and who balances its
  /// load stays for as long as anybody does.
  mutating func serviceUpdate(_ old: JSONValue) {
    let (now, before) = (value("spec.type"), old.at("spec", "type"))
    if now == "LoadBalancer", before == "LoadBalancer" {
      let name = value("spec.loadBalancerClass")
      if name != old.at("spec", "loadBalancerClass") {
        add(.invalid("spec.loadBalancerClass", name, "may not change once set"))
      }
      let policies = [value("spec.externalTrafficPolicy"), old.at("spec", "externalTrafficPolicy")]
      if policies == ["Local", "Local"], let port = old.at("spec", "healthCheckNodePort"),
        value("spec.healthCheckNodePort") != port
      {
        add(.forbidden("spec.healthCheckNodePort", "field is immutable"))
      }
    }
    guard now != "ExternalName", before != "ExternalName" else { return }
    let (isHeadless, wasHeadless) = (Self.isHeadless(object), Self.isHeadless(old))
    if !isHeadless || !wasHeadless {
      for index in changedEntries(of: "clusterIPs", old) {
        add(.invalid("spec.clusterIPs[\(index)]", value("spec.clusterIPs"), Self.setOnce))
      }
    }
    if !isHeadless, !wasHeadless, !changedEntries(of: "ipFamilies", old).isEmpty {
      add(.invalid("spec.ipFamilies[0]", value("spec.ipFamilies"), Self.setOnce))
    }
  }

  /// Returns the indices at which both versions of a list have an entry, and the entries differ.
  private func changedEntries(of list: String, _ old: JSONValue) -> [Int] {
    let pairs = zip(value("spec.\(list)")?.arrayValue ?? [], old.at("spec", list)?.arrayValue ?? [])
    return pairs.enumerated().filter { $1.0 != $1.1 }.map(\.offset)
  }
}
