import JSONDocument
import KubernetesCore

/// Decides connections between pods by the rules that the nodes would install. Pure.
///
/// Pods are identified by their index in the initializer's list.
package struct PolicyEvaluator: Sendable {
  /// A port of the receiving pod.
  package struct Port: Sendable, Hashable {
    fileprivate var number: Int
    fileprivate var transport: String

    /// - Parameter protocol: `TCP`, `UDP` or `SCTP`; empty for `TCP`.
    package init(number: Int, protocol transport: String) {
      self.number = number
      self.transport = transport.isEmpty ? "tcp" : transport.lowercased()
    }
  }

  private let rules: PolicyRules
  /// Nil for a pod in its node's network, which policies do not concern.
  private let addresses: [IPAddress?]

  /// - Parameters:
  ///   - namespaces: The labels of each namespace.
  ///   - pods: One without an address of its own gets one from a reserved range.
  package init(policies: [JSONValue], namespaces: [String: JSONObject], pods: [JSONValue]) {
    var members = pods.map(PolicyPod.init)
    let family = members.lazy.compactMap { $0?.addresses.first?.family }.first ?? .ipv4
    var taken: Set<IPAddress> = []
    for index in members.indices {
      let own = members[index]?.addresses.first { $0.family == family && taken.insert($0).inserted }
      let prefix: [UInt8] = family == .ipv4 ? [240] : [1] + Array(repeating: 0, count: 12)
      let spare = IPAddress(bytes: prefix + [16, 8, 0].map { UInt8((index >> $0) & 0xFF) })
      members[index]?.addresses = (own ?? spare).map { [$0] } ?? []
      members[index]?.node = ""
    }
    addresses = members.map { $0?.addresses.first }
    rules = PolicyRules(
      policies: policies.map(NetworkPolicy.init), namespaces: namespaces,
      pods: members.compactMap(\.self), node: "", family: family)
  }

  package func allows(from client: Int, to server: Int, port: Port) -> Bool {
    guard let source = addresses[client], let target = addresses[server], source != target else {
      return true
    }
    func passes(_ direction: PolicyRules.Direction, _ own: IPAddress, _ peer: IPAddress) -> Bool {
      rules.clauses[direction]?[own]?.contains {
        Self.matches($0, port) && contains($0.group, peer, port: port.number)
      } ?? true
    }
    return passes(.egress, source, target) && passes(.ingress, target, source)
  }

  /// Whether a pod may connect to an address that is not a pod's.
  package func allows(from client: Int, toOutside address: IPAddress, port: Port) -> Bool {
    clauses(.egress, of: client)?.contains {
      Self.matches($0, port) && contains($0.group, address, port: port.number)
    } ?? true
  }

  /// Whether the egress rules of a pod admit a port without restricting the peer.
  package func allowsEveryAddress(from client: Int, port: Port) -> Bool {
    clauses(.egress, of: client)?.contains { Self.matches($0, port) && $0.group == nil } ?? true
  }

  /// Whether a policy restricts the connections that a pod accepts.
  package func isolatesIngress(of pod: Int) -> Bool { clauses(.ingress, of: pod) != nil }

  /// Whether a policy restricts the connections that a pod opens.
  package func isolatesEgress(of pod: Int) -> Bool { clauses(.egress, of: pod) != nil }

  /// Whether the ingress rules of a pod admit an address range or one of the other pods.
  ///
  /// - Parameter assumesOtherNamespaces: Every `namespaceSelector` counts as matching a pod.
  package func admitsClients(to server: Int, port: Port, assumesOtherNamespaces: Bool) -> Bool {
    clauses(.ingress, of: server)?.contains { clause in
      guard Self.matches(clause, port) else { return false }
      guard let group = clause.group, case .pods(let selector) = group else { return true }
      if assumesOtherNamespaces, case .namespaces = selector.place { return true }
      return rules.members[group]?.contains { $0.address != addresses[server] } ?? false
    } ?? true
  }

  /// Whether the egress rules of a pod admit any connection.
  package func admitsEgress(of pod: Int) -> Bool { clauses(.egress, of: pod)?.isEmpty != true }

  /// Whether the egress rules of a pod admit some address that is not a pod's.
  package func reachesOutside(from client: Int) -> Bool {
    clauses(.egress, of: client)?.contains { clause in
      if case .addresses? = clause.group { true } else { clause.group == nil }
    } ?? true
  }

  private func clauses(_ direction: PolicyRules.Direction, of pod: Int) -> [PolicyRules.Clause]? {
    addresses[pod].flatMap { rules.clauses[direction]?[$0] }
  }

  private static func matches(_ clause: PolicyRules.Clause, _ port: Port) -> Bool {
    (clause.transport ?? port.transport) == port.transport
      && (clause.ports.isEmpty || clause.ports.contains { $0.contains(port.number) })
  }

  private func contains(_ group: PolicyRules.Group?, _ address: IPAddress, port: Int) -> Bool {
    guard let group else { return true }
    if case .addresses(let ranges) = group { return ranges.contains { $0.contains(address) } }
    var member = PolicyRules.Member(address: address)
    if case .ports = group { member.port = port }
    return rules.members[group]?.contains(member) ?? false
  }
}
