import ClusterConfiguration
import JSONDocument
import KubernetesCore
import PortClaims

/// A node, address and port at which clients outside the cluster reach a Service.
struct Frontend: Hashable {
  /// Empty for an address of no node.
  var node: String
  /// An IP address or a host name; nil for the addresses of a host that its Node does not show.
  var address: String?
  var port: String
  var isNodePort: Bool = false
}

/// The client ranges that each frontend of a Service admits; never an empty list.
typealias Exposure = [Frontend: [IPRange]]

/// Derives the exposure of a Service before and after a move. Pure.
///
/// It omits `spec.externalIPs`, which a move does not affect, and takes every node for ready.
struct ExposureModel {
  private struct Host {
    var name: String
    var source: CoreV1.Node
    /// The source's InternalIPs and ExternalIPs, and the planned ones.
    var addresses: [IPAddress]
    var planned: LoadBalancerMember
  }

  private static let everyone: [IPRange] = ["0.0.0.0/0", "::/0"].compactMap { IPRange($0) }

  private let move: PlannedMove
  private let serviceLB: ServiceLB
  private let hosts: [Host]
  private let members: [String: LoadBalancerMember]
  private let plannedAddresses: Set<IPAddress>
  private let nodeAddresses: Set<String>
  /// The planned ExternalIPs.
  let externalAddresses: Set<String>

  init(
    _ move: PlannedMove, nodes: [(source: JSONValue, planned: JSONValue)], sourcePods: [JSONValue]
  ) {
    self.move = move
    serviceLB = ServiceLB(nodes: nodes.map(\.source), pods: sourcePods)
    let all = nodes.map { pair in
      let (source, planned) = (
        CoreV1.Node(pair.source), LoadBalancerMember(CoreV1.Node(pair.planned))
      )
      let own = source.status.addresses.filter { $0.type.hasSuffix("IP") }
        .compactMap { IPAddress($0.address) }
      return Host(
        name: source.metadata.name, source: source,
        addresses: Array(Set(own + planned.internalAddresses + planned.externalAddresses)),
        planned: planned)
    }
    hosts = all
    members = Dictionary(all.map { ($0.name, $0.planned) }) { first, _ in first }
    plannedAddresses = Set(
      all.flatMap { $0.planned.internalAddresses + $0.planned.externalAddresses })
    nodeAddresses = Set(all.flatMap(\.addresses).map(\.description))
    externalAddresses = Set(all.flatMap(\.planned.externalAddresses).map(\.description))
  }

  func plannedMember(_ node: String) -> LoadBalancerMember? { members[node] }

  /// Whether any host has the address after the move.
  func isPlanned(_ address: String) -> Bool {
    IPAddress(address).map(plannedAddresses.contains) ?? false
  }

  /// - Parameter endpointNodes: The nodes with a ready endpoint of the Service.
  func before(_ service: CoreV1.Service, endpointNodes: Set<String>) -> Exposure {
    var exposure = nodePorts(of: service, on: hosts, limits: move.nodePortRanges)
    let published = service.status.loadBalancer.ingress.map { $0.ip + $0.hostname }
    guard move.usesServiceLB, ServiceLB.handles(service) else {
      addExternalBalancer(of: service, usesKubeProxy: true, to: &exposure)
      return exposure
    }
    var clients = Self.ranges(ServiceLB.sourceRanges(of: service))
    // ServiceLB takes this range for the default, and adds all of IPv6.
    if clients.map(\.description) == ["0.0.0.0/0"] { clients = Self.everyone }
    let unassigned = move.unassignedAddresses.filter { text in
      !published.isEmpty && IPAddress(text).map { Self.hasFamily(of: $0, service) } == true
    }
    var places: [(String, String?)] = unassigned.union(published).subtracting(nodeAddresses).map {
      ("", $0)
    }
    for host in hosts where serviceLB.runs(service, on: host.source) {
      // A pending Service may be waiting only for a node that is down.
      if published.isEmpty, host.source.isReady { continue }
      if service.spec.externalTrafficPolicy == "Local", !endpointNodes.contains(host.name) {
        continue
      }
      // A host port is open on every address of its host.
      places += Self.addresses(of: host, for: service).map { (host.name, $0.description) }
      if move.multihomedNodes.contains(host.name) { places.append((host.name, nil)) }
    }
    Self.add(places, ports: service.spec.ports, clients: clients, of: service, to: &exposure)
    return exposure
  }

  /// - Parameter service: With the status that the controller has given it in a fork.
  func after(_ service: CoreV1.Service) -> Exposure {
    let pool = hosts.filter { $0.planned.isInPool(of: service) }
    var exposure =
      move.usesBuiltInProxy
      ? nodePorts(of: service, on: pool, limits: [:])
      : nodePorts(of: service, on: hosts, limits: move.nodePortRanges)
    guard service.status.conditions.contains(where: { $0.type == LoadBalancerMember.conditionType })
    else {
      addExternalBalancer(of: service, usesKubeProxy: !move.usesBuiltInProxy, to: &exposure)
      return exposure
    }
    let published = Dictionary(grouping: service.status.loadBalancer.ingress, by: \.ip)
    let clients = Self.ranges(service.spec.loadBalancerSourceRanges)
    let claims = PortClaims(of: service)
    for host in pool where !host.planned.isExcluded {
      let own = host.planned.internalAddresses.map(\.description)
      // A floating address stays published while this node has no endpoint for it.
      if service.spec.externalTrafficPolicy == "Local", own.allSatisfy({ published[$0] == nil }),
        service.spec.loadBalancerIP.isEmpty
      {
        continue
      }
      for address in own + host.planned.externalAddresses.map(\.description) {
        let listed = published[address]?.flatMap(\.ports) ?? []
        let family = IPAddress(address)?.family
        let via = host.planned.internalAddresses.first { $0.family == family }
        let place = PortClaims.Place(address, on: via?.description)
        let ports = service.spec.ports.filter { port in
          listed.contains { $0.port == port.port && $0.protocol == port.protocol }
            && claims.allows(PortClaims.name(port.protocol, port.port), at: place)
        }
        Self.add([(host.name, address)], ports: ports, clients: clients, of: service, to: &exposure)
      }
    }
    return exposure
  }

  private func addExternalBalancer(
    of service: CoreV1.Service, usesKubeProxy: Bool, to exposure: inout Exposure
  ) {
    var clients = Self.ranges(service.spec.loadBalancerSourceRanges)
    // kube-proxy admits all clients of a family that has no range.
    if usesKubeProxy {
      clients += Self.everyone.filter { all in !clients.contains { $0.family == all.family } }
    }
    let places = service.status.loadBalancer.ingress.filter {
      !$0.ip.isEmpty && $0.ipMode != "Proxy"
    }
    Self.add(
      places.map { ("", $0.ip) }, ports: service.spec.ports, clients: clients, of: service,
      to: &exposure)
  }

  private func nodePorts(of service: CoreV1.Service, on hosts: [Host], limits: [String: [IPRange]])
    -> Exposure
  {
    var exposure: Exposure = [:]
    for port in service.spec.ports where port.nodePort ?? 0 > 0 {
      let title =
        "node port \(port.nodePort ?? 0)"
        + (["", "TCP"].contains(port.protocol) ? "" : "/\(port.protocol)")
      for host in hosts {
        let ranges = limits[host.name] ?? Self.everyone
        var addresses: [String?] = Self.addresses(of: host, for: service)
          .filter { address in ranges.contains { $0.contains(address) } }.map(\.description)
        if ranges.contains(where: { $0.prefixLength == 0 }),
          !move.describedNodes.contains(host.name)
        {
          addresses.append(nil)
        }
        for address in addresses {
          exposure[Frontend(node: host.name, address: address, port: title, isNodePort: true)] =
            Self.everyone
        }
      }
    }
    return exposure
  }

  private static func add(
    _ places: [(node: String, address: String?)], ports: [CoreV1.ServicePort], clients: [IPRange],
    of service: CoreV1.Service, to exposure: inout Exposure
  ) {
    for (node, address) in places where !service.spec.externalIPs.contains(address ?? "") {
      let family = address.flatMap { IPAddress($0) }?.family
      let admitted = clients.filter { family == nil || $0.family == family }
      for port in ports where !admitted.isEmpty {
        exposure[Frontend(node: node, address: address, port: port.title)] = admitted
      }
    }
  }

  private static func addresses(of host: Host, for service: CoreV1.Service) -> [IPAddress] {
    host.addresses.filter { hasFamily(of: $0, service) }
  }

  private static func hasFamily(of address: IPAddress, _ service: CoreV1.Service) -> Bool {
    let families = service.spec.ipFamilies
    return families.isEmpty ? !address.isIPv6 : families.contains(address.family.rawValue)
  }

  private static func ranges(_ texts: [String]) -> [IPRange] {
    texts.isEmpty ? everyone : texts.compactMap { IPRange($0.filter { !$0.isWhitespace }) }
  }
}
