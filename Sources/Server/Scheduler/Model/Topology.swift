/// The topology domains of one node label, numbered densely.
///
/// The number of a domain that has lost its last node is unused until a new domain takes it.
struct Topology: Sendable {
  private let key: String
  /// The domain of each node slot; -1 for a node without the label and for an unused slot.
  private(set) var domains: [Int] = []
  /// The label value and the number of nodes of each domain.
  private var members: [(value: String, count: Int)] = []
  private var numbers: [String: Int] = [:]
  private var unusedNumbers: [Int] = []

  init(key: String, nodes: [SchedulingNode]) {
    self.key = key
    domains.reserveCapacity(nodes.count)
    for node in nodes { update(node) }
  }

  /// An upper bound of the domains' numbers, exclusive.
  var domainCount: Int { members.count }

  /// Records the present state of a slot, which is known or follows the last one.
  mutating func update(_ node: SchedulingNode) {
    if node.slot == domains.count { domains.append(-1) }
    let old = domains[node.slot]
    if old >= 0 {
      members[old].count -= 1
      if members[old].count == 0 {
        numbers[members[old].value] = nil
        unusedNumbers.append(old)
      }
    }
    let value = node.exists ? node.labels[key]?.stringValue : nil
    domains[node.slot] = value.map { join($0) } ?? -1
  }

  /// Counts one more node with a label value, and returns its domain.
  private mutating func join(_ value: String) -> Int {
    if let number = numbers[value] {
      members[number].count += 1
      return number
    }
    let number = unusedNumbers.popLast() ?? members.count
    if number == members.count { members.append((value, 1)) } else { members[number] = (value, 1) }
    numbers[value] = number
    return number
  }
}

/// A number for each domain of a topology, addressed by node slot.
struct DomainCounts {
  private let domains: [Int]
  private(set) var values: [Int]

  init(_ topology: Topology) {
    domains = topology.domains
    values = Array(repeating: 0, count: topology.domainCount)
  }

  /// The count of the node's domain; nil if the node lacks the label.
  subscript(slot: Int) -> Int? {
    let domain = domains[slot]
    return domain < 0 ? nil : values[domain]
  }

  /// Adds to the node's domain, if it has one.
  mutating func add(_ amount: Int, at slot: Int) {
    let domain = domains[slot]
    if domain >= 0 { values[domain] += amount }
  }
}
