import KubernetesCore
import PodNetwork

/// The chains, sets and map elements of one Service port.
///
/// Each run of `nft` reads all chains and sets from the kernel, but no elements. A port therefore
/// has only elements where it can: its addresses lead to a chain that it shares with all ports of
/// the same kind and number of endpoints, and that chain looks the endpoint up in a map.
struct PortRules {
  private typealias Endpoint = ServiceTable.Endpoint

  /// An address and port, or a node port, that clients connect to.
  private struct Frontend {
    enum Kind: String {
      case clusterIP = "cluster-ip"
      case externalIP = "external-ip"
      case nodePort = "node-port"
    }

    var kind: Kind
    var key: String
  }

  /// A shared map holds the endpoints once per address. With more addresses, own chains are smaller.
  private static let maximumSharedExternalIPs: Int = 8
  private static let mark: String = "meta mark set meta mark | \(Ruleset.masqueradeMark)"

  private(set) var claims: RuleObjects.Claims = []
  private let port: ServiceTable.Port
  private let settings: Ruleset.Settings
  /// Identifies the port in the names of its chains and sets.
  private let name: String

  init(_ port: ServiceTable.Port, _ settings: Ruleset.Settings) {
    self.port = port
    self.settings = settings
    // Kubernetes names need no escaping, but nothing else may reach the ruleset's text.
    name = [port.namespace, port.service, port.name, port.transport].joined(separator: "/")
      .filter { $0.isASCII && ($0.isLetter || $0.isNumber || "-./".contains($0)) }
    let isShared =
      settings.sharesChains && port.affinitySeconds == 0
      && port.outsideIPs.count <= Self.maximumSharedExternalIPs
    var frontends =
      port.clusterIPs.map { Frontend(kind: .clusterIP, key: key($0)) }
      + port.outsideIPs.map { Frontend(kind: .externalIP, key: key($0)) }
    if port.nodePort > 0 {
      frontends.append(Frontend(kind: .nodePort, key: "\(port.transport) . \(port.nodePort)"))
    }
    for frontend in frontends { add(frontend, isShared: isShared) }
    if !isShared, port.choice.isAnywhere { addOwnChains() }
    for address in port.clusterIPs { claim(.element(of: "cluster-ips", key: address)) }
    for endpoint in port.endpoints {
      claim(.element(of: "hairpins", key: "\(endpoint.address) . \(endpoint.address)"))
    }
    for address in port.dnsFailover?.addresses.sorted() ?? [] {
      claim(.element(of: DNSFailover.serverSet, key: address))
    }
    addSourceRanges()
  }

  private var ip: String { settings.family.nftName }

  private func key(_ address: String) -> String { "\(address) . \(port.transport) . \(port.port)" }

  private mutating func claim(_ object: RuleObject, _ value: String = "", rank: String = "") {
    claims.append((object, RuleClaim(rank: rank, value: value)))
  }

  private mutating func addChain(_ name: String, _ rules: [String]) {
    claim(.chain(name), rules.joined(separator: "\n"))
  }

  /// An external IP can be any address, so a cluster IP wins over it.
  private func rank(_ kind: Frontend.Kind) -> String { (kind == .clusterIP ? "0" : "1") + name }

  private func isLocal(_ kind: Frontend.Kind) -> Bool {
    kind == .clusterIP ? port.internalTrafficIsLocal : port.externalTrafficIsLocal
  }

  private mutating func add(_ frontend: Frontend, isShared: Bool) {
    let (kind, choice) = (frontend.kind, port.choice)
    let (map, refusals): (Ruleset.VerdictMap, Ruleset.VerdictMap) =
      kind == .nodePort ? (.nodePorts, .refusedNodePorts) : (.services, .refusedServices)
    if (isLocal(kind) ? choice.local : choice.cluster).isEmpty {
      // A rejection would tell the client that the Service has no endpoints anywhere.
      claim(
        .element(of: refusals.rawValue, key: frontend.key),
        choice.isAnywhere ? "drop" : "goto refuse", rank: rank(kind))
      // The external policy does not apply to clients on the node.
      if kind == .clusterIP || !choice.isAnywhere { return }
    }
    let suffix = kind != .clusterIP ? "/external" : isLocal(kind) ? "/local" : ""
    var chain = "service/\(name)\(suffix)"
    if kind == .clusterIP, let dns = port.dnsFailover {
      chain += "/failover"
      let masquerade = "\(ip) saddr != \(settings.podRange) \(Self.mark)"
      addChain(chain, [masquerade] + dns.rules(transport: port.transport))
    } else if isShared {
      chain = addSharedChain(for: frontend)
    }
    claim(.element(of: map.rawValue, key: frontend.key), "goto \(chain)", rank: rank(kind))
  }

  /// Returns the rules for external traffic, given the statements that select an endpoint.
  ///
  /// - Parameter local: Nil if the node has no endpoint.
  private func externalRules(cluster: String, local: String?) -> [String] {
    guard port.externalTrafficIsLocal else { return ["\(Self.mark) \(cluster)"] }
    // A third-party IPAM has no range per node. Any pod then counts as local, but only where its
    // connection would otherwise be dropped, because a remote pod's replies could bypass this node.
    let pods = settings.nodePodRange ?? (local == nil ? settings.podRange : nil)
    // The reply of a local endpoint passes this node, so the client's address can be kept.
    return [
      pods.map { "\(ip) saddr \($0) \(cluster)" },
      "fib saddr type local \(Self.mark) \(cluster)", local,
    ].compactMap { $0 }
  }

  // MARK: Shared chains

  /// Claims the shared chain of a frontend and the elements of its map. Returns the chain's name.
  ///
  /// Each chain has a map of its own that is created in the same transaction, because nft 1.0.6
  /// cannot add a rule that uses an existing map of this type.
  private mutating func addSharedChain(for frontend: Frontend) -> String {
    let (kind, choice) = (frontend.kind, port.choice)
    var lists = [choice.cluster]
    if isLocal(kind) {
      lists = kind == .clusterIP ? [choice.local] : [choice.cluster, choice.local]
    }
    let chain = ([kind.rawValue] + lists.map { String($0.count) }).joined(separator: "-")
    let lookup =
      (kind == .nodePort ? "" : "\(ip) daddr . ") + "meta l4proto . th dport . numgen random"
    let first = "dnat \(ip) to \(lookup) mod \(lists[0].count) map @\(chain)"
    claim(.map(chain), "typeof \(lookup) mod 1 : \(ip) daddr . th dport")
    if kind == .clusterIP {
      // The reply to a client outside the pod range might not pass this node.
      addChain(chain, ["\(ip) saddr != \(settings.podRange) \(Self.mark)", first])
    } else {
      let local =
        "dnat \(ip) to \(lookup) mod \(choice.local.count) offset \(lists[0].count) map @\(chain)"
      addChain(chain, externalRules(cluster: first, local: choice.local.isEmpty ? nil : local))
    }
    for (index, endpoint) in lists.joined().enumerated() {
      claim(
        .element(of: chain, key: "\(frontend.key) . \(index)"),
        "\(endpoint.address) . \(endpoint.port)", rank: rank(kind))
    }
    return chain
  }

  // MARK: Own chains

  private mutating func addOwnChains() {
    let (chain, choice) = ("service/\(name)", port.choice)
    for endpoint in port.endpoints { addChain(of: endpoint) }
    addSelection(chain, choice.cluster, servesClusterIPs: !port.internalTrafficIsLocal)
    if port.internalTrafficIsLocal || port.externalTrafficIsLocal, !choice.local.isEmpty {
      addSelection("\(chain)/local", choice.local, servesClusterIPs: port.internalTrafficIsLocal)
    }
    guard port.nodePort > 0 || !port.outsideIPs.isEmpty else { return }
    let local = choice.local.isEmpty ? nil : "goto \(chain)/local"
    addChain("\(chain)/external", externalRules(cluster: "goto \(chain)", local: local))
  }

  /// Identifies an endpoint in a name, which cannot have colons or more than 255 characters.
  private static func label(_ endpoint: Endpoint) -> String {
    // An address of full length is unambiguous without separators.
    let separator = endpoint.address.utf8.count == 39 ? "" : "."
    return "\(endpoint.address.replacing(":", with: separator))/\(endpoint.port)"
  }

  private func chain(of endpoint: Endpoint) -> String {
    "endpoint/\(name)/\(Self.label(endpoint))"
  }

  /// The set of an endpoint's clients. It lasts until the endpoint or the timeout changes.
  private func clients(of endpoint: Endpoint) -> String {
    "clients-\(port.affinitySeconds)/\(name)/\(Self.label(endpoint))"
  }

  private mutating func addChain(of endpoint: Endpoint) {
    let target = settings.family.target(endpoint.address, port: endpoint.port)
    var rules = ["meta l4proto \(port.transport) dnat to \(target)"]
    if port.affinitySeconds > 0 {
      claim(
        .set(clients(of: endpoint)),
        "type \(settings.family.nftAddressType); flags dynamic,timeout; timeout \(port.affinitySeconds)s"
      )
      rules.insert("update @\(clients(of: endpoint)) { \(ip) saddr }", at: 0)
    }
    addChain(chain(of: endpoint), rules)
  }

  /// Adds the chain that selects one of `endpoints`.
  private mutating func addSelection(
    _ name: String, _ endpoints: [Endpoint], servesClusterIPs: Bool
  ) {
    var rules: [String] = []
    if servesClusterIPs {
      rules = port.clusterIPs.map {
        "\(ip) daddr \($0) \(ip) saddr != \(settings.podRange) \(Self.mark)"
      }
    }
    if port.affinitySeconds > 0 {
      rules += endpoints.map { "\(ip) saddr @\(clients(of: $0)) goto \(chain(of: $0))" }
    }
    let targets = endpoints.enumerated().map { "\($0) : goto \(chain(of: $1))" }
    rules.append("numgen random mod \(endpoints.count) vmap { \(targets.joined(separator: ", ")) }")
    addChain(name, rules)
  }

  private mutating func addSourceRanges() {
    guard let ranges = port.balancerClients, !port.balancerIPs.isEmpty else { return }
    let chain = "service/\(name)/sources"
    for address in port.balancerIPs {
      claim(
        .element(of: Ruleset.VerdictMap.guarded.rawValue, key: key(address)), "goto \(chain)",
        rank: rank(.externalIP))
    }
    let match = ranges.isEmpty ? "" : "\(ip) saddr != { \(ranges.joined(separator: ", ")) } "
    addChain(chain, [match + "drop"])
  }
}
