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

  let family: IPFamily
  private let podsMayShareLink: Bool
  private let dns: DNSExemption?
  private(set) var rules = PolicyRules()
  /// Whether this is what the kernel has; else there may be anything.
  private var isKnown = false
  private var sets: [PolicyRules.Group: String] = [:]
  private var chains: [Chain: String] = [:]
  /// A name is never used again: what it stood for may still be referred to within a transaction.
  private var count = 0

  /// - Parameter podsMayShareLink: Whether the CNI plugin may attach pods to a bridge.
  init(family: IPFamily, podsMayShareLink: Bool, dns: DNSExemption? = nil) {
    self.dns = dns
    self.family = family
    self.podsMayShareLink = podsMayShareLink
  }

  private var ip: String { family.nftName }
  private var table: String { "\(ip) \(ProxyTable.policies.name)" }

  /// Takes over new rules.
  ///
  /// - Returns: what `nft` has to do for it; empty for nothing.
  mutating func change(to new: PolicyRules) -> String {
    if isKnown, new == rules { return "" }
    guard !new.isEmpty else {
      self = PolicyTable(emptyOf: self)
      return "table \(table)\ndelete table \(table)\n"
    }
    var text = ""
    if !isKnown || rules.isEmpty {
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
    if new.unknown != old.unknown { text += dropUnknown(new.unknown) }
    // What nothing refers to any more.
    for (chain, name) in chains where !wanted.contains(chain) {
      text += "flush chain \(table) \(name)\ndelete chain \(table) \(name)\n"
      chains[chain] = nil
    }
    for (group, name) in sets where !groups.contains(group) {
      text += "delete set \(table) \(name)\n"
      sets[group] = nil
    }
    return text
  }

  private init(emptyOf old: PolicyTable) {
    self.init(family: old.family, podsMayShareLink: old.podsMayShareLink, dns: old.dns)
    isKnown = true
  }

  /// Only what is forwarded is looked at: a node always reaches its pods, and they reach it. Behind
  /// a service it is the pod that counts, as destinations have been translated by then; sources are
  /// translated later.
  private var skeleton: String {
    """
    table \(table)
    delete table \(table)
    table \(table) {
      map ingress {
        type \(family.nftAddressType) : verdict
      }

      map egress {
        type \(family.nftAddressType) : verdict
      }

      # A pod may come back to itself through a service.
      set own {
        type \(family.nftAddressType) . \(family.nftAddressType)
      }

      chain unknown {
      }

      chain forward {
        type filter hook forward priority filter + 5; policy accept;
        ct state established,related accept\(linkRules)
        \(ip) saddr . \(ip) daddr @own accept
        # Cluster DNS stays reachable when another node serves it.
        \(dns?.rule(family) ?? "th dport 53 \(DNSFailover.match) accept")
        \(ip) saddr vmap @egress
        \(ip) daddr vmap @ingress
        jump unknown
      }
    }

    """
  }

  /// Rules for IPv6 packets that a bridge passes to the forward hook. The kernel routes neither
  /// neighbor discovery nor link-local addresses, so pods with a link of their own need none.
  private var linkRules: String {
    guard family == .ipv6, podsMayShareLink else { return "" }
    return [
      "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 accept",
      "icmpv6 type { mld-listener-report, mld2-listener-report } ip6 hoplimit 1 accept",
      // The API does not say which pod has a link-local address, so any may be an isolated one's.
      "ip6 saddr fe80::/10 drop", "ip6 daddr { fe80::/10, ff02::/16 } drop",
    ].map { "\n    \($0)" }.joined()
  }

  static func text(_ address: IPAddress) -> String { address.canonicalText }

  private func own(_ rules: PolicyRules) -> Set<String> {
    Set(rules.isolated.map { "\(Self.text($0)) . \(Self.text($0))" })
  }

  /// Replaces the rules for addresses that belong to no known pod.
  private func dropUnknown(_ block: UnknownAddressGuard.Block?) -> String {
    var text = "flush chain \(table) unknown\n"
    guard let block else { return text }
    let known = block.known.sorted().map(Self.text).joined(separator: ", ")
    for direction in PolicyRules.Direction.allCases where block.directions.contains(direction) {
      let end = direction == .ingress ? "\(ip) daddr" : "\(ip) saddr"
      let exception = known.isEmpty ? "" : "\(end) != { \(known) } "
      text += "add rule \(table) unknown \(end) \(block.range.canonicalText) \(exception)drop\n"
    }
    return text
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
        range.lowerBound == range.upperBound
          ? Self.text(range.lowerBound)
          : "\(Self.text(range.lowerBound))-\(Self.text(range.upperBound))"
      }
      return "add set \(table) \(name) { type \(family.nftAddressType); flags interval; }\n"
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
    var (kind, type) = ("pods", family.nftAddressType)
    if case .ports = group { (kind, type) = ("ports", "\(family.nftAddressType) . inet_service") }
    let name = newName(kind)
    sets[group] = name
    return "add set \(table) \(name) { type \(type); }\n"
      + elements(name, from: [], to: texts(members))
  }

  /// Elements that go come first: one key can't be there twice.
  private func elements(_ set: String, from old: Set<String>, to new: Set<String>) -> String {
    [("delete", old.subtracting(new)), ("add", new.subtracting(old))]
      .filter { !$0.1.isEmpty }
      .map { "\($0) element \(table) \(set) { \($1.sorted().joined(separator: ", ")) }\n" }
      .joined()
  }

  private mutating func make(_ chain: Chain) -> String {
    let name = newName("\(chain.direction)")
    chains[chain] = name
    let rules = chain.clauses.map { match($0, chain.direction) + "return" } + ["drop"]
    return "add chain \(table) \(name)\n"
      + rules.map { "add rule \(table) \(name) \($0)\n" }.joined()
  }

  private func match(_ clause: PolicyRules.Clause, _ direction: PolicyRules.Direction) -> String {
    let end = direction == .ingress ? "\(ip) saddr" : "\(ip) daddr"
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
  private func lead(_ direction: PolicyRules.Direction, from old: [IPAddress: [PolicyRules.Clause]])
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
      .map { "\($0) element \(table) \(direction) { \($1.sorted().joined(separator: ", ")) }\n" }
      .joined()
  }
}
