import JSONDocument

/// What becomes of a Service's fields when it changes: what was given out is kept where a caller leaves
/// it out, and dropped where the Service has no use for it any more.
package enum ServiceFields {
  package static func type(_ service: JSONValue) -> String {
    service.at("spec", "type")?.stringValue ?? "ClusterIP"
  }

  /// Also where its type is none, which is for validation to say.
  private static func hasAddress(_ service: JSONValue) -> Bool { type(service) != "ExternalName" }

  static func hasNodePorts(_ service: JSONValue) -> Bool {
    ["NodePort", "LoadBalancer"].contains(type(service))
  }

  /// Whether each of its ports is to have a node port. A load balancer can do without.
  static func needsNodePorts(_ service: JSONValue) -> Bool {
    hasNodePorts(service)
      && (type(service) == "NodePort"
        || service.at("spec", "allocateLoadBalancerNodePorts") != false)
  }

  /// Whether a load balancer asks each node if it has endpoints, at a port for that alone.
  static func needsHealthCheckPort(_ service: JSONValue) -> Bool {
    type(service) == "LoadBalancer" && service.at("spec", "externalTrafficPolicy") == "Local"
  }

  private static func isReachableFromOutside(_ service: JSONValue) -> Bool {
    hasNodePorts(service)
      || type(service) == "ClusterIP" && !isEmpty(service.at("spec", "externalIPs"))
  }

  package static func ports(_ service: JSONValue) -> [JSONValue] {
    service.at("spec", "ports")?.arrayValue ?? []
  }

  package static func nodePorts(_ service: JSONValue) -> Set<Int64> {
    Set(ports(service).compactMap { $0["nodePort"]?.intValue }).subtracting([0])
  }

  /// A replacement that does not say what was given out keeps it.
  static func keepAllocated(_ new: inout JSONValue, old: JSONValue) {
    if hasAddress(new), hasAddress(old) {
      if isEmpty(new.at("spec", "clusterIP")) {
        new.set(old.at("spec", "clusterIP"), at: "spec", "clusterIP")
      }
      if isEmpty(new.at("spec", "clusterIPs")),
        new.at("spec", "clusterIP") == old.at("spec", "clusterIP")
      {
        new.set(old.at("spec", "clusterIPs"), at: "spec", "clusterIPs")
      }
    }
    if hasNodePorts(old), needsNodePorts(new) { keepNodePorts(&new, old: old) }
    if needsHealthCheckPort(old), needsHealthCheckPort(new),
      isEmpty(new.at("spec", "healthCheckNodePort"))
    {
      new.set(old.at("spec", "healthCheckNodePort"), at: "spec", "healthCheckNodePort")
    }
  }

  /// A port is known by its name, whatever else of it changes.
  private static func keepNodePorts(_ new: inout JSONValue, old: JSONValue) {
    var ports = ports(new)
    let inUse = nodePorts(new).intersection(nodePorts(old))
    let known = Dictionary(
      self.ports(old).map { ($0["name"]?.stringValue ?? "", $0["nodePort"]?.intValue ?? 0) },
      uniquingKeysWith: { $1 })
    var isChanged = false
    for index in ports.indices where isEmpty(ports[index]["nodePort"]) {
      guard let port = known[ports[index]["name"]?.stringValue ?? ""], port != 0,
        !inUse.contains(port)
      else { continue }
      ports[index]["nodePort"] = .int(port)
      isChanged = true
    }
    if isChanged { new.set(.array(ports), at: "spec", "ports") }
  }

  /// The single address and the list say the same, also where a caller knows only one of them.
  static func agreeOnAddresses(_ service: inout JSONValue, old: JSONValue?) {
    let single = service.at("spec", "clusterIP")?.stringValue ?? ""
    let list = service.at("spec", "clusterIPs")?.arrayValue ?? []
    let before = old?.at("spec", "clusterIP")?.stringValue ?? ""
    let listBefore = old?.at("spec", "clusterIPs")?.arrayValue ?? []
    let agreed: [JSONValue]
    if single.isEmpty {
      agreed = old != nil && !before.isEmpty && list == listBefore ? [] : list
    } else if single != before, list.isEmpty || old != nil && list == listBefore {
      agreed = [.string(single)]
    } else {
      agreed = list.isEmpty ? listBefore : list
    }
    guard agreed != list else { return }
    service.set(agreed.isEmpty ? nil : .array(agreed), at: "spec", "clusterIPs")
  }

  /// Fields that only made sense for what the Service was go, unless the caller changed them too.
  static func dropUnused(_ new: inout JSONValue, old: JSONValue) {
    func isUnchanged(_ key: String) -> Bool { new.at("spec", key) == old.at("spec", key) }
    var dropped: [String] = []
    if hasAddress(old), !hasAddress(new) {
      if isUnchanged("clusterIP"), isUnchanged("clusterIPs") {
        dropped += ["clusterIP", "clusterIPs"]
      }
      dropped += ["ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy"].filter(isUnchanged)
    }
    if hasNodePorts(old), !hasNodePorts(new), nodePorts(new).isSubset(of: nodePorts(old)) {
      var ports = ports(new)
      for index in ports.indices { ports[index]["nodePort"] = nil }
      if !ports.isEmpty { new.set(.array(ports), at: "spec", "ports") }
    }
    if needsHealthCheckPort(old), !needsHealthCheckPort(new) {
      dropped.append("healthCheckNodePort")
    }
    if type(old) == "LoadBalancer", type(new) != "LoadBalancer" {
      dropped += ["allocateLoadBalancerNodePorts", "loadBalancerClass"]
    }
    if isReachableFromOutside(old), !isReachableFromOutside(new) {
      dropped.append("externalTrafficPolicy")
    }
    for key in dropped where isUnchanged(key) { new.set(nil, at: "spec", key) }
    // Nobody balances its load any more.
    if type(new) != "LoadBalancer", !isEmpty(new.at("status", "loadBalancer")) {
      new.set([:], at: "status", "loadBalancer")
    }
  }

  /// An alias has no traffic of its own. What is no policy at all is for validation to say.
  static func dropPolicyOfAlias(_ service: inout JSONValue) {
    let policy = service.at("spec", "internalTrafficPolicy")
    guard type(service) == "ExternalName", policy == "Cluster" || policy == "Local" else { return }
    service.set(nil, at: "spec", "internalTrafficPolicy")
  }

  package static func isEmpty(_ value: JSONValue?) -> Bool {
    switch value {
    case nil, .null?, .string("")?, .int(0)?: true
    case .array(let elements)?: elements.isEmpty
    case .object(let members)?: members.isEmpty
    default: false
    }
  }
}
