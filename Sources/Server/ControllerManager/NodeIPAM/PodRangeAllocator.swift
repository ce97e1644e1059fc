import KubernetesCore

/// Allocates a subrange of one of the cluster's pod ranges to each node.
struct PodRangeAllocator: Sendable {
  let clusterRange: IPRange
  /// Allocations that the informer does not show yet, by node UID. A write that failed may still
  /// commit, so an entry lasts until its node has a range or is gone.
  private var reservations: [String: IPRange] = [:]

  init(clusterRange: IPRange) { self.clusterRange = clusterRange }

  /// 24 for IPv4 and 64 for IPv6, or longer if there would be fewer than four subranges.
  var prefixLength: Int {
    max(clusterRange.family == .ipv4 ? 24 : 64, clusterRange.prefixLength + 2)
  }

  /// Returns the range for a node without one, the same on every retry; nil if none is free.
  ///
  /// A node that registers again gets its previous range if that is free, because its pods may
  /// still be running. Otherwise the search starts after the highest range in use.
  ///
  /// - Parameter nodes: All nodes, including `node`.
  mutating func allocate(for node: CoreV1.Node, among nodes: [CoreV1.Node]) -> IPRange? {
    let waiting = Set(nodes.filter(\.spec.podCIDR.isEmpty).map(\.metadata.uid))
    reservations = reservations.filter { waiting.contains($0.key) }
    if let reserved = reservations[node.metadata.uid] { return reserved }
    let used =
      nodes.flatMap { [$0.spec.podCIDR] + $0.spec.podCIDRs }.compactMap { IPRange($0) }
      + reservations.values
    let previous = node.metadata.annotation(NodeAnnotation.previousPodRange)
      .flatMap { IPRanges(parsing: $0)?[clusterRange.family] }
    let range = freeRange(used: used.filter(clusterRange.overlaps), preferring: previous)
    reservations[node.metadata.uid] = range
    return range
  }

  private func freeRange(used: [IPRange], preferring previous: IPRange?) -> IPRange? {
    func isFree(_ range: IPRange) -> Bool {
      range.prefixLength == prefixLength && clusterRange.contains(range)
        && !used.contains(where: range.overlaps)
    }
    if let previous, isFree(previous) { return previous }
    // A free range begins right after a used one, or at the start of the cluster's range.
    let starts = used.map(\.last).sorted(by: >).lazy.compactMap(startOfSubrange(after:))
    func subrange(at start: IPAddress) -> IPRange? {
      IPRange(first: start, prefixLength: prefixLength).flatMap { isFree($0) ? $0 : nil }
    }
    for start in starts {
      if let range = subrange(at: start) { return range }
    }
    return subrange(at: clusterRange.first)
  }

  /// Returns the first address above `address` that is aligned to `prefixLength`; nil on overflow.
  private func startOfSubrange(after address: IPAddress) -> IPAddress? {
    guard var bytes = IPRange("\(address)/\(prefixLength)")?.last.bytes,
      let position = bytes.lastIndex(where: { $0 != .max })
    else { return nil }
    bytes[position] += 1
    for index in bytes.indices.dropFirst(position + 1) { bytes[index] = 0 }
    return IPAddress(bytes: bytes)
  }
}
