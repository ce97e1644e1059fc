import JSONDocument
import KubernetesCore

/// What a node lets through to and from its pods in one IP family, by the cluster's policies. Pure.
///
/// Pods that are treated alike share a chain of clauses. Whom a clause means is a set by itself, so
/// that a pod that comes or goes changes elements and no rules.
struct PolicyRules: Sendable, Hashable {
  typealias Direction = NetworkPolicy.Direction

  /// Who is at the other end.
  enum Group: Sendable, Hashable {
    case pods(NetworkPolicy.PodSelector)
    case addresses([ClosedRange<IPAddress>])
    /// Pods at the port of their own that has this name.
    indirect case ports(name: String, transport: String, of: Group?)
  }

  struct Member: Sendable, Hashable, Comparable {
    var address: IPAddress
    /// 0: all.
    var port = 0

    static func < (left: Member, right: Member) -> Bool {
      (left.address, left.port) < (right.address, right.port)
    }
  }

  /// Lets through what fits all that it says.
  struct Clause: Sendable, Hashable {
    /// Nil: anybody.
    var group: Group?
    /// Nil: any protocol.
    var transport: String?
    /// Of the receiving end, in order and apart from each other; empty: any.
    var ports: [ClosedRange<Int>] = []
  }

  /// Of all groups that clauses name, except for ranges of addresses.
  private(set) var members: [Group: Set<Member>] = [:]
  /// By the address of an isolated pod; nothing else is let through.
  private(set) var clauses: [Direction: [IPAddress: [Clause]]] = [:]
  /// Set while an isolated pod has no known address in this family.
  var unknown: UnknownAddressGuard.Block?

  /// Whether all traffic passes.
  var isEmpty: Bool { clauses.isEmpty && unknown == nil }

  /// The pods that a policy holds something back from.
  var isolated: Set<IPAddress> { Set(clauses.values.flatMap(\.keys)) }

  init() {}

  /// - Parameters:
  ///   - policies: always in the same order, so that equal rules are the same.
  ///   - namespaces: the labels of each.
  ///   - node: the one whose pods the rules are for.
  init(
    policies: [NetworkPolicy], namespaces: [String: JSONObject], pods: [PolicyPod], node: String,
    family: IPFamily
  ) {
    let pods = pods.compactMap { pod -> PolicyPod? in
      var pod = pod
      pod.addresses.removeAll { $0.family != family }
      return pod.addresses.isEmpty ? nil : pod
    }
    let policies = Dictionary(grouping: policies, by: \.namespace)
    for pod in pods where pod.node == node {
      guard let near = policies[pod.namespace] else { continue }
      let selecting = near.filter { $0.selector.matches(pod.labels) }
      for direction in Direction.allCases {
        let lists = selecting.compactMap { $0.rules[direction] }
        if lists.isEmpty { continue }
        var known: Set<Clause> = []
        let found = lists.joined().flatMap { Self.clauses($0, direction, pod, family) }
          .filter { known.insert($0).inserted }
        // Who lets everything through isolates nobody.
        if known.contains(Clause()) { continue }
        for address in pod.addresses { clauses[direction, default: [:]][address] = found }
      }
    }
    let groups = Set(clauses.values.flatMap(\.values).joined().compactMap(\.group))
    if groups.isEmpty { return }
    let directory = Directory(pods: pods, namespaces: namespaces)
    for group in groups {
      if case .addresses = group { continue }
      members[group] = directory.members(of: group)
    }
  }

  private static func clauses(
    _ rule: NetworkPolicy.Rule, _ direction: Direction, _ pod: PolicyPod, _ family: IPFamily
  ) -> [Clause] {
    let groups: [Group?] =
      rule.peers.map { peers in
        peers.map { peer in
          switch peer {
          case .pods(let selector): .pods(selector)
          case .addresses(let ranges): .addresses(ranges.filter { $0.lowerBound.family == family })
          }
        }
      } ?? [nil]
    guard let ports = rule.ports else { return groups.map { Clause(group: $0) } }
    var numbers: [String: [ClosedRange<Int>]] = [:]
    var clauses: [Clause] = []
    for port in ports {
      switch (port.number, direction) {
      case (.range(let range), _): numbers[port.transport, default: []].append(range)
      case (.name(let name), .ingress):
        if let number = pod.number(ofPort: name, port.transport) {
          numbers[port.transport, default: []].append(number...number)
        }
      case (.name(let name), .egress):
        clauses += groups.map {
          Clause(
            group: .ports(name: name, transport: port.transport, of: $0),
            transport: port.transport)
        }
      }
    }
    for (transport, ranges) in numbers.sorted(by: { $0.key < $1.key }) {
      let all = ranges.contains(NetworkPolicy.Port.all)
      clauses += groups.map {
        Clause(group: $0, transport: transport, ports: all ? [] : Self.joined(ranges))
      }
    }
    return clauses
  }

  /// Ranges that touch or overlap become one.
  static func joined(_ ranges: [ClosedRange<Int>]) -> [ClosedRange<Int>] {
    ranges.sorted { $0.lowerBound < $1.lowerBound }.reduce(into: []) { joined, range in
      if let last = joined.last, range.lowerBound <= last.upperBound + 1 {
        joined[joined.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
      } else {
        joined.append(range)
      }
    }
  }
}

/// Finds pods by what policies say of them.
private struct Directory {
  var pods: [String: [PolicyPod]]
  var namespaces: [String: JSONObject]

  init(pods: [PolicyPod], namespaces: [String: JSONObject]) {
    self.pods = Dictionary(grouping: pods, by: \.namespace)
    self.namespaces = namespaces
  }

  func members(of group: PolicyRules.Group) -> Set<PolicyRules.Member> {
    if case .ports(let name, let transport, let group) = group {
      return Set(
        find(group).flatMap { pod -> [PolicyRules.Member] in
          guard let port = pod.number(ofPort: name, transport) else { return [] }
          return pod.addresses.map { .init(address: $0, port: port) }
        })
    }
    return Set(find(group).flatMap(\.addresses).map { .init(address: $0) })
  }

  private func find(_ group: PolicyRules.Group?) -> [PolicyPod] {
    switch group {
    case .pods(let selector):
      switch selector.place {
      case .namespace(let name):
        return (pods[name] ?? []).filter { selector.labels.matches($0.labels) }
      case .namespaces(let wanted):
        return pods.filter { wanted.matches(namespaces[$0.key]) }.values.joined()
          .filter { selector.labels.matches($0.labels) }
      }
    case .addresses(let ranges):
      return pods.values.joined().filter { pod in
        pod.addresses.contains { address in ranges.contains { $0.contains(address) } }
      }
    case .ports(_, _, let group): return find(group)
    case nil: return Array(pods.values.joined())
    }
  }
}
