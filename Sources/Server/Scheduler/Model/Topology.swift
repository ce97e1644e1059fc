/// The topology domains of one node label, numbered densely.
struct Topology: Sendable {
  /// The domain of each node slot; -1 for a node without the label and for an unused slot.
  let domains: [Int]
  let domainCount: Int

  init(key: String, nodes: [SchedulingNode]) {
    var numbers: [String: Int] = [:]
    domains = nodes.map { node in
      guard node.exists, let value = node.labels[key]?.stringValue else { return -1 }
      if let number = numbers[value] { return number }
      let number = numbers.count
      numbers[value] = number
      return number
    }
    domainCount = numbers.count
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
