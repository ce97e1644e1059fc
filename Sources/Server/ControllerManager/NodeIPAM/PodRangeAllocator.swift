import KubernetesCore

/// Allocates a subrange of the cluster's pod range to each node.
struct PodRangeAllocator: Sendable {
  let clusterRange: IPRange
  /// Allocations that the informer does not show yet, by node UID. A write that failed may still
  /// commit, so an entry lasts until its node has a range or is gone.
  private var reservations: [String: IPRange] = [:]

  init(clusterRange: IPRange) { self.clusterRange = clusterRange }

  /// 24, or longer if the cluster's range would otherwise have fewer than four subranges.
  var prefixLength: Int { max(24, clusterRange.prefixLength + 2) }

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
      .flatMap { IPRange(ipv4: $0) }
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
    let size = UInt64(1) << (32 - prefixLength)
    let starts = used.compactMap(\.last.ipv4Value).sorted(by: >).compactMap { last in
      UInt32(exactly: (UInt64(last) / size + 1) * size).map(IPAddress.init(ipv4Value:))
    }
    return (starts + [clusterRange.first]).lazy
      .compactMap { IPRange(first: $0, prefixLength: prefixLength) }.first(where: isFree)
  }
}
