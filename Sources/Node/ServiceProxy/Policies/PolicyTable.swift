import KubernetesCore
import PodNetwork

/// The nftables table that enforces `PolicyRules`: what it holds, and by which names. Pure.
///
/// A change becomes the commands that make it, for one transaction: a packet sees the old rules or
/// the new ones, and thousands of pods cost nothing when one comes or goes.
struct PolicyTable: Sendable {
  private struct Chain: Hashable {
    var direction: PolicyRules.Direction
    var clauses: [PolicyRules.Clause]
  }

  var name = "taffrail-policies"
  private(set) var rules = PolicyRules()
  /// Whether this is what the kernel has; else there may be anything.
  private var isKnown = false
  private var sets: [PolicyRules.Group: String] = [:]
  private var chains: [Chain: String] = [:]
  /// A name is never used again: what it stood for may still be referred to within a transaction.
  private var count = 0

  init() {}

  /// Takes over new rules.
  ///
  /// - Returns: what `nft` has to do for it; empty for nothing.
  mutating func change(to new: PolicyRules) -> String {
    if isKnown, new == rules { return "" }
    guard !new.clauses.isEmpty else {
      self = PolicyTable(emptyOf: self)
      return "table ip \(name)\ndelete table ip \(name)\n"
    }
    var text = ""
    if !isKnown || rules.clauses.isEmpty {
      self = PolicyTable(emptyOf: self)
      text = skeleton
    }
    let old = rules
    rules = new
    let wanted = Set(
      new.clauses.flatMap { direction, pods in
        Set(pods.values).map { Chain(direction: direction, clauses: $0) }
      })
    let groups = Set(wanted.flatMap { $0.clauses.compactMap(\.group) })
    for group in groups { text += fill(group, from: old.members[group] ?? []) }
    for chain in wanted where chains[chain] == nil { text += make(chain) }
    for direction in PolicyRules.Direction.allCases {
      text += lead(direction, from: old.clauses[direction] ?? [:])
    }
    text += elements("own", from: own(old), to: own(new))
    // What nothing refers to any more.
    for (chain, name) in chains where !wanted.contains(chain) {
      text += "flush chain ip \(self.name) \(name)\ndelete chain ip \(self.name) \(name)\n"
      chains[chain] = nil
    }
    for (group, name) in sets where !groups.contains(group) {
      text += "delete set ip \(self.name) \(name)\n"
      sets[group] = nil
    }
    return text
  }

  private init(emptyOf old: PolicyTable) {
    name = old.name
    isKnown = true
  }

  /// Only what is forwarded is looked at: a node always reaches its pods, and they reach it. Behind
  /// a service it is the pod that counts, as destinations have been translated by then; sources are
  /// translated later.
  private var skeleton: String {
    """
    table ip \(name)
    delete table ip \(name)
    table ip \(name) {
      map ingress {
        type ipv4_addr : verdict
      }

      map egress {
        type ipv4_addr : verdict
      }

      # A pod may come back to itself through a service.
      set own {
        type ipv4_addr . ipv4_addr
      }

      chain forward {
        type filter hook forward priority filter + 5; policy accept;
        ct state established,related accept
        ip saddr . ip daddr @own accept
        # Cluster DNS stays reachable when another node serves it.
        th dport 53 \(DNSFailover.match) accept
        ip saddr vmap @egress
        ip daddr vmap @ingress
      }
    }

    """
  }

  static func text(_ address: UInt32) -> String { IPAddress(ipv4Value: address).description }

  private func own(_ rules: PolicyRules) -> Set<String> {
    Set(rules.isolated.map { "\(Self.text($0)) . \(Self.text($0))" })
  }

  private mutating func newName(_ kind: String) -> String {
    count += 1
    return "\(kind)-\(count)"
  }

  /// Makes a group's set equal to its members.
  private mutating func fill(_ group: PolicyRules.Group, from old: Set<PolicyRules.Member>)
    -> String
  {
    let known = sets[group]
    if case .addresses(let ranges) = group {
      if known != nil { return "" }
      let name = newName("addresses")
      sets[group] = name
      let texts = ranges.map { range in
        range.count == 1
          ? Self.text(range.lowerBound)
          : "\(Self.text(range.lowerBound))-\(Self.text(range.upperBound))"
      }
      return "add set ip \(self.name) \(name) { type ipv4_addr; flags interval; }\n"
        + elements(name, from: [], to: Set(texts))
    }
    let members = rules.members[group] ?? []
    func texts(_ members: Set<PolicyRules.Member>) -> Set<String> {
      Set(members.map { Self.text($0.address) + ($0.port > 0 ? " . \($0.port)" : "") })
    }
    if let known {
      return elements(
        known, from: texts(old.subtracting(members)), to: texts(members.subtracting(old)))
    }
    var (kind, type) = ("pods", "ipv4_addr")
    if case .ports = group { (kind, type) = ("ports", "ipv4_addr . inet_service") }
    let name = newName(kind)
    sets[group] = name
    return "add set ip \(self.name) \(name) { type \(type); }\n"
      + elements(name, from: [], to: texts(members))
  }

  /// Elements that go come first: one key can't be there twice.
  private func elements(_ set: String, from old: Set<String>, to new: Set<String>) -> String {
    [("delete", old.subtracting(new)), ("add", new.subtracting(old))]
      .filter { !$0.1.isEmpty }
      .map { "\($0) element ip \(name) \(set) { \($1.sorted().joined(separator: ", ")) }\n" }
      .joined()
  }

  private mutating func make(_ chain: Chain) -> String {
    let name = newName("\(chain.direction)")
    chains[chain] = name
    let rules = chain.clauses.map { match($0, chain.direction) + "return" } + ["drop"]
    return "add chain ip \(self.name) \(name)\n"
      + rules.map { "add rule ip \(self.name) \(name) \($0)\n" }.joined()
  }

  private func match(_ clause: PolicyRules.Clause, _ direction: PolicyRules.Direction) -> String {
    let end = direction == .ingress ? "ip saddr" : "ip daddr"
    var text = clause.transport.map { "meta l4proto \($0) " } ?? ""
    if let group = clause.group {
      if case .ports = group {
        text += "\(end) . th dport @\(sets[group] ?? "") "
      } else {
        text += "\(end) @\(sets[group] ?? "") "
      }
    }
    if !clause.ports.isEmpty {
      let ports = clause.ports.map {
        $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)"
      }
      text += "th dport { \(ports.joined(separator: ", ")) } "
    }
    return text
  }

  /// Leads the packets of each pod to the chain of its own.
  private func lead(_ direction: PolicyRules.Direction, from old: [UInt32: [PolicyRules.Clause]])
    -> String
  {
    let new = rules.clauses[direction] ?? [:]
    let gone = old.filter { new[$0.key] != $0.value }.keys.map(Self.text)
    let come = new.filter { old[$0.key] != $0.value }.compactMap { address, clauses in
      chains[Chain(direction: direction, clauses: clauses)].map {
        "\(Self.text(address)) : jump \($0)"
      }
    }
    return [("delete", gone), ("add", come)].filter { !$0.1.isEmpty }
      .map { "\($0) element ip \(name) \(direction) { \($1.sorted().joined(separator: ", ")) }\n" }
      .joined()
  }
}
