import JSONDocument
import KubernetesCore
import PortClaims

/// The addresses and ports that one Service gets from a `PortLedger`. Pure.
struct AddressAssignment {
  /// An address of one node that may serve the Service.
  struct Candidate {
    var node: LoadBalancerNode
    var address: String
    /// The node's internal address in the family of `address`.
    var host: String
    /// Whether the Service needs `host` too, since translated packets arrive there.
    var needsHost: Bool = false
    /// Whether the ports are only kept, because the node or its pod of a `Local` Service is away.
    var isStandby: Bool = false

    var isExternal: Bool { address != host }
    var place: PortClaims.Place { PortClaims.Place(address, on: isExternal ? host : nil) }
  }

  private let service: CoreV1.Service
  private let name: String
  private let backends: Set<String>
  private let earlierClaims: PortClaims
  private let reservedPorts: Set<TransportPort>
  private let canOmitPorts: Bool

  private(set) var claims: PortClaims = PortClaims()
  private var external: [CoreV1.LoadBalancerIngress] = []
  private var others: [CoreV1.LoadBalancerIngress] = []
  private var published: Set<String> = []
  private var standby: Set<String> = []
  private var kept: [(place: PortClaims.Place, ports: [TransportPort])] = []
  /// The external addresses of the nodes that could serve now.
  private var wanted: [String] = []
  /// Whether some host forwards all ports of an external address.
  private var servesExternally: Bool = false
  private var firstConflict: String?
  private var conflicts: [String: String] = [:]
  /// The floating addresses that some host does not forward in full.
  private var incomplete: Set<String> = []

  /// - Parameter backends: The addresses of the Service's endpoints.
  init(
    _ service: CoreV1.Service, candidates: [Candidate], backends: Set<String>,
    planner: LoadBalancerPlanner, ledger: inout PortLedger
  ) {
    self.service = service
    self.backends = backends
    name = service.holderName
    earlierClaims = PortClaims(of: service)
    (reservedPorts, canOmitPorts) = (planner.reservedPorts, planner.canOmitPorts)
    var floating = Dictionary(
      grouping: candidates.filter { ledger.floatingAddresses.contains($0.address) }, by: \.address)
    for candidate in candidates {
      if candidate.isExternal, !candidate.isStandby { wanted.append(candidate.address) }
      if !ledger.floatingAddresses.contains(candidate.address) {
        assign(candidate, in: &ledger)
      } else if let hosts = floating.removeValue(forKey: candidate.address) {
        assignFloating(candidate.address, on: hosts, in: &ledger)
      }
    }
    // An address that another node publishes needs no claim, which would close it on that node.
    for (place, ports) in kept where !published.contains(place.address) {
      claims.insert(ports.map(\.description), at: place)
    }
  }

  /// External addresses come first.
  var ingress: [CoreV1.LoadBalancerIngress] { external + others }

  var isReady: Bool { wanted.isEmpty ? !published.isEmpty : servesExternally }

  /// Returns the reason and message of the Service's condition.
  ///
  /// - Parameter requirement: The message for a Service that waits for a node.
  func outcome(requirement: String) -> (reason: String, message: String) {
    if published.isEmpty, standby.isEmpty, let firstConflict {
      return ("PortConflict", "\(firstConflict); choose another port")
    }
    if published.isEmpty {
      return ("NoEligibleNode", requirement + (firstConflict.map { ". \($0)" } ?? ""))
    }
    let message = firstConflict ?? "The Service is available on its nodes"
    if let withheld = wanted.first(where: { !published.contains($0) || incomplete.contains($0) }) {
      return ("ExternalPortConflict", conflicts[withheld] ?? message)
    }
    return ("NodesAssigned", message)
  }

  /// Assigns an address of a single host, with all ports or none.
  private mutating func assign(_ candidate: Candidate, in ledger: inout PortLedger) {
    let (node, address) = (candidate.node, candidate.address)
    if candidate.needsHost, !published.contains(candidate.host), !standby.contains(candidate.host) {
      conflicts[address] = conflicts[address] ?? conflicts[candidate.host]
      return
    }
    let ports = ports(on: node)
    for port in ports {
      var holder = ledger.holder(of: port, at: address)
      // The address may have floated until now, and this host's process kept the port.
      if holder == name, !earlierClaims.allows(port.description, at: candidate.place) {
        holder = nil
      }
      if holder == nil, !isBackend(candidate) {
        holder = ledger.listener(on: port, at: address).map {
          candidate.isExternal ? "a process on \($0)" : "the host"
        }
      }
      guard let holder, holder != name else { continue }
      let owner = candidate.isExternal ? address : "node \(node.name)"
      return report("Port \(port) of \(owner) is used by \(holder)", at: address)
    }
    ledger.assign(ports, at: address, to: service)
    guard !candidate.isStandby else {
      standby.insert(address)
      kept.append((candidate.place, ports))
      return
    }
    if candidate.isExternal { servesExternally = true }
    publish(ports, at: candidate)
  }

  /// Assigns a floating address. Another Service withholds it on all hosts, but a host's own use of
  /// a port withholds only that port, on that host.
  private mutating func assignFloating(
    _ address: String, on hosts: [Candidate], in ledger: inout PortLedger
  ) {
    let offered = Set(hosts.flatMap { self.ports(on: $0.node) })
    let ports = LoadBalancerWorklist.wantedPorts(of: service).filter(offered.contains)
    for port in ports {
      guard let holder = ledger.holder(of: port, at: address), holder != name else { continue }
      return report("Port \(port) of \(address) is used by \(holder)", at: address)
    }
    var grants: [(host: Candidate, ports: [TransportPort])] = []
    var usable: [(host: Candidate, ports: [TransportPort])] = []
    var uses: [String] = []
    for host in hosts {
      let free = ports.filter { port in
        guard let user = localUser(of: port, at: host, in: ledger) else { return true }
        guard !host.isStandby else { return false }
        uses.append("Port \(port) of \(address) is used by \(user) on \(host.node.name)")
        return false
      }
      guard !free.isEmpty else { continue }
      grants.append((host, free))
      let rival = free.lazy.compactMap { [ledger, name] port in
        ledger.holder(of: port, at: host.host).flatMap { $0 == name ? nil : (port, $0) }
      }.first
      if host.needsHost, let (port, holder) = rival {
        conflicts[address] =
          conflicts[address] ?? "Port \(port) of node \(host.node.name) is used by \(holder)"
      } else {
        usable.append((host, free))
      }
    }
    if !uses.isEmpty {
      let rest = uses.count > 5 ? ["\(uses.count - 5) more conflicts are not shown"] : []
      conflicts[address] = nil
      report((uses.prefix(5) + rest).joined(separator: ". "), at: address)
      incomplete.insert(address)
    }
    guard !usable.isEmpty else { return }
    ledger.assign(ports, at: address, to: service)
    for (host, free) in grants { claims.insert(free.map(\.description), at: host.place) }
    let serving = usable.filter { !$0.host.isStandby }
    guard let first = serving.first else {
      standby.insert(address)
      return
    }
    if serving.contains(where: { $0.ports == ports }) { servesExternally = true }
    publish(ports, at: first.host)
  }

  /// Returns the user of a port on one host of a floating address, apart from Services.
  private func localUser(of port: TransportPort, at host: Candidate, in ledger: PortLedger)
    -> String?
  {
    if let holder = ledger.localHolder(of: port, at: host.host) { return holder }
    guard ledger.listener(on: port, at: host.host) != nil, !isBackend(host) else { return nil }
    // Until the address has claims, the host's own address shows who had the port first.
    let wasFirst =
      earlierClaims.hostCount(of: host.address) > 0
      ? earlierClaims.allows(port.description, at: host.place)
      : ledger.holder(of: port, at: host.host) == name
    return wasFirst ? nil : "a process"
  }

  /// The listener of a hostNetwork pod is the Service's own backend.
  private func isBackend(_ candidate: Candidate) -> Bool {
    backends.contains(candidate.address)
      || candidate.isExternal && !backends.isDisjoint(with: candidate.node.addresses.values)
  }

  private func isReserved(_ port: TransportPort, on node: LoadBalancerNode) -> Bool {
    node.reservedPorts.contains(port) || reservedPorts.contains(port)
  }

  /// Returns the Service's ports without the reserved ones, if those can be omitted.
  private func ports(on node: LoadBalancerNode) -> [TransportPort] {
    let all = LoadBalancerWorklist.wantedPorts(of: service)
    let open = all.filter { !isReserved($0, on: node) }
    return open.isEmpty || !canOmitPorts ? all : open
  }

  private mutating func report(_ conflict: String, at address: String) {
    firstConflict = firstConflict ?? conflict
    conflicts[address] = conflicts[address] ?? conflict
  }

  private mutating func publish(_ ports: [TransportPort], at candidate: Candidate) {
    guard published.insert(candidate.address).inserted else { return }
    let all = service.spec.ports.map { (spec: $0, port: TransportPort($0.protocol, $0.port)) }
    if firstConflict == nil, let omitted = all.first(where: { !ports.contains($0.port) }) {
      firstConflict =
        "Port \(omitted.port) of node \(candidate.node.name) is reserved; the other ports are served"
    }
    let listed = all.filter { ports.contains($0.port) }.map { port, _ -> JSONValue in
      ["port": .int(port.port ?? 0), "protocol": .string(port.protocol)]
    }
    let entry = CoreV1.LoadBalancerIngress([
      "ip": .string(candidate.address),
      "ipMode": candidate.isExternal && canOmitPorts ? "Proxy" : "VIP", "ports": .array(listed),
    ])
    if candidate.isExternal { external.append(entry) } else { others.append(entry) }
  }
}
