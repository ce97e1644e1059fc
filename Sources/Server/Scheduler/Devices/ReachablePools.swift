/// The pools by the nodes that may reach them. Mostly each node has its own: whoever looked through all pools
/// for each node would take the square of their number.
struct ReachablePools {
  private let all: [DevicePool]
  private var ofNodes: [String: [Int]] = [:]
  /// Those that do not say by name who reaches them.
  private var others: [Int] = []

  /// - Parameter pools: in the order in which devices are taken of them.
  init(_ pools: [DevicePool]) {
    all = pools
    for (position, pool) in pools.enumerated() {
      if let names = pool.nodeNames {
        for name in names { ofNodes[name, default: []].append(position) }
      } else {
        others.append(position)
      }
    }
  }

  func pools(for node: SchedulingNode) -> [DevicePool] {
    (others + (ofNodes[node.name] ?? [])).sorted().map { all[$0] }
  }
}

extension DevicePool {
  /// The nodes that have its devices; nil: some are reached otherwise than from a node that they name.
  fileprivate var nodeNames: Set<String>? {
    var names: Set<String> = []
    for slice in slices {
      for device in slice.devices {
        guard case .node(let name) = device.place else { return nil }
        names.insert(name)
      }
    }
    return names
  }
}
