import JSONDocument
import KubernetesCore

/// The services of a cluster with their endpoints, as a node's proxy needs them: what Service and
/// EndpointSlice objects say, without what does not concern forwarding.
public struct ServiceTable: Sendable, Hashable {
  public struct Endpoint: Sendable, Hashable, Comparable {
    public var address: String
    public var port: Int
    /// Whether it runs on the node that this table is for.
    public var isLocal: Bool

    public init(address: String, port: Int, isLocal: Bool) {
      self.address = address
      self.port = port
      self.isLocal = isLocal
    }

    public static func < (left: Endpoint, right: Endpoint) -> Bool {
      (left.address, left.port) < (right.address, right.port)
    }
  }

  /// One port of one service.
  public struct Port: Sendable, Hashable {
    public var namespace: String
    public var service: String
    /// The port's name, empty where the service has only one.
    public var name: String
    /// `tcp`, `udp` or `sctp`.
    public var transport: String
    public var port: Int
    /// 0: none.
    public var nodePort: Int
    /// Of the table's family and in canonical form, as all addresses here.
    public var clusterIPs: [String]
    public var externalIPs: [String]
    /// Those of load balancers that leave it to the nodes to find the endpoints.
    public var balancerIPs: [String]
    /// In CIDR notation, who may use `balancerIPs`; nil: everybody.
    public var balancerClients: [String]?
    var choice: EndpointChoice
    public var internalTrafficIsLocal: Bool
    public var externalTrafficIsLocal: Bool
    /// For how long a client stays with its endpoint; 0: each connection is drawn anew.
    public var affinitySeconds: Int
    /// Replaces `choice` for the cluster IPs of `kube-dns`.
    var dnsFailover: DNSFailover?

    /// Where clients come from outside.
    var outsideIPs: [String] { ServiceTable.unique(externalIPs + balancerIPs) }

    /// What clients on this node or from outside may reach through it. Sorted.
    public var endpoints: [Endpoint] { Set(choice.cluster + choice.local).sorted() }

    /// `default/web:http`
    public var description: String {
      name.isEmpty ? "\(namespace)/\(service)" : "\(namespace)/\(service):\(name)"
    }
  }

  /// A port of the node that tells a load balancer whether the node has endpoints of a service.
  struct HealthCheck: Sendable, Hashable {
    var namespace: String
    var service: String
    var port: Int
    /// How many are ready.
    var localEndpoints: Int
    /// One of them that has a TCP port.
    var endpoint: Endpoint?
    /// False if this node does not forward the Service's load balancer.
    var isForwarded: Bool = true
  }

  public var ports: [Port]
  var healthChecks: [HealthCheck] = []

  /// - Parameters:
  ///   - slices: all EndpointSlices; those of services that are not in `services` are passed over.
  ///   - zone: the node's; nil: it has none.
  ///   - family: Addresses and slices of the other family are ignored, and so are Services without
  ///     a cluster IP of this one.
  public init(
    services: [JSONValue], slices: [JSONValue], nodeName: String, zone: String? = nil,
    family: IPFamily
  ) {
    let place = Place(node: nodeName, zone: zone, family: family)
    var slicesByService: [String: [JSONValue]] = [:]
    for slice in slices {
      guard slice["addressType"]?.stringValue == family.rawValue,
        slice.meta.label("service.kubernetes.io/headless") == nil,
        let service = slice.at("metadata", "labels", "kubernetes.io/service-name")?.stringValue
      else { continue }
      let namespace = slice.at("metadata", "namespace")?.stringValue ?? ""
      slicesByService["\(namespace)/\(service)", default: []].append(slice)
    }
    ports = []
    for service in services {
      let namespace = service.at("metadata", "namespace")?.stringValue ?? ""
      let name = service.at("metadata", "name")?.stringValue ?? ""
      let found = Self.ports(
        of: service, namespace: namespace, name: name,
        slices: slicesByService["\(namespace)/\(name)"] ?? [], place)
      ports += found
      if let number = Self.healthPort(service), let first = found.first {
        let local = found.reduce(into: Set<String>()) { $0.formUnion($1.choice.localReady) }
        let endpoint = found.filter { $0.transport == "tcp" }.flatMap(\.choice.local)
          .first { local.contains($0.address) }
        healthChecks.append(
          HealthCheck(
            namespace: first.namespace, service: first.service, port: number,
            localEndpoints: local.count, endpoint: endpoint))
      }
    }
    ports.sort {
      ($0.namespace, $0.service, $0.name, $0.transport, $0.port)
        < ($1.namespace, $1.service, $1.name, $1.transport, $1.port)
    }
    healthChecks.sort { ($0.port, $0.namespace, $0.service) < ($1.port, $1.namespace, $1.service) }
  }

  private static func healthPort(_ service: JSONValue) -> Int? {
    let spec = service["spec"]
    guard spec?["type"]?.stringValue == "LoadBalancer",
      spec?["externalTrafficPolicy"]?.stringValue == "Local",
      let port = spec?["healthCheckNodePort"]?.intValue, (1...65535).contains(port)
    else { return nil }
    return Int(port)
  }

  private static func ports(
    of service: JSONValue, namespace: String, name: String, slices: [JSONValue], _ place: Place
  ) -> [Port] {
    if service.meta.label("service.kubernetes.io/service-proxy-name") != nil { return [] }
    guard let spec = service["spec"], spec["type"]?.stringValue != "ExternalName",
      let clusterIP = spec["clusterIP"]?.stringValue, clusterIP != "None", !clusterIP.isEmpty
    else { return [] }
    let family = place.family
    let clusterIPs = addresses(spec["clusterIPs"], family) ?? [clusterIP].compactMap(family.address)
    if clusterIPs.isEmpty { return [] }
    let balancers = service.at("status", "loadBalancer", "ingress")?.arrayValue ?? []
    let affinity =
      spec["sessionAffinity"]?.stringValue == "ClientIP"
      ? Int(
        spec.at("sessionAffinityConfig", "clientIP", "timeoutSeconds")?.intValue ?? 10_800) : 0
    return (spec["ports"]?.arrayValue ?? []).compactMap { port in
      let transport = (port["protocol"]?.stringValue ?? "TCP").lowercased()
      guard let number = port["port"]?.intValue, (1...65535).contains(number),
        ["tcp", "udp", "sctp"].contains(transport)
      else { return nil }
      let portName = port["name"]?.stringValue ?? ""
      let isInternalLocal = spec["internalTrafficPolicy"]?.stringValue == "Local"
      let dns =
        isInternalLocal || affinity > 0
        ? nil
        : DNSFailover(
          service: ObjectKey(namespace: namespace, name: name), slices: slices, portName: portName,
          nodeName: place.node, family: family)
      var choice = EndpointChoice(slices, portName: portName, transport: transport, place)
      choice.include(dns)
      return Port(
        namespace: namespace, service: name, name: portName, transport: transport,
        port: Int(number), nodePort: Int(port["nodePort"]?.intValue ?? 0),
        clusterIPs: clusterIPs, externalIPs: addresses(spec["externalIPs"], family) ?? [],
        // A balancer that is a proxy itself must get what is sent to it (KEP-1860).
        balancerIPs: unique(
          balancers.filter { $0["ipMode"]?.stringValue != "Proxy" && serves($0, port) }
            .compactMap { $0["ip"]?.stringValue }.compactMap(family.address)),
        balancerClients: ranges(spec["loadBalancerSourceRanges"], family),
        choice: choice, internalTrafficIsLocal: isInternalLocal,
        externalTrafficIsLocal: spec["externalTrafficPolicy"]?.stringValue == "Local",
        affinitySeconds: affinity, dnsFailover: dns)
    }
  }

  /// Whether a load balancer address has a Service's port. An address that lists its ports has no
  /// others, so a new port cannot capture a node's own before it is checked for conflicts.
  private static func serves(_ ingress: JSONValue, _ port: JSONValue) -> Bool {
    let listed = ingress["ports"]?.arrayValue ?? []
    return listed.isEmpty
      || listed.contains {
        $0["port"] == port["port"] && $0["protocol"] == port["protocol"] ?? "TCP"
      }
  }

  private static func addresses(_ list: JSONValue?, _ family: IPFamily) -> [String]? {
    (list?.arrayValue).map { unique($0.compactMap(\.stringValue).compactMap(family.address)) }
  }

  /// Nil where there is no range, or one that holds every address. Empty, which admits no client,
  /// if all ranges are of the other family.
  private static func ranges(_ list: JSONValue?, _ family: IPFamily) -> [String]? {
    let all = (list?.arrayValue ?? []).compactMap(\.stringValue)
      .map { String($0.filter { !$0.isWhitespace }) }
    let own = unique(all.compactMap(family.range))
    return all.isEmpty || own.contains { $0.hasSuffix("/0") } ? nil : own
  }

  private static func unique(_ texts: [String]) -> [String] {
    var seen: Set<String> = []
    return texts.filter { seen.insert($0).inserted }
  }
}
