import KubernetesCore

/// Allocates a subrange of one of the cluster's pod ranges to each node.
struct PodRangeAllocator: Sendable {
  let clusterRange: IPRange
  /// Allocations that the informer does not show yet, by node UID. A write that failed may still
  /// commit, so an entry lasts until its node has a range or is gone.
  private var reservations: [String: IPRange] = [:]
  /// The ranges of each node as last reported, by its UID.
  private var nodes: [String: [String]] = [:]
  /// The number of nodes and reservations that use each subrange, in whole or in part.
  private var subranges: [IPRange: Int] = [:]
  /// The same for ranges that are larger than a subrange, which only users assign.
  private var largeRanges: [IPRange: Int] = [:]
  /// The last addresses of both, in ascending order.
  private var ends: [IPAddress] = []
  /// Whether a search has failed since a range was last released.
  private var isFull: Bool = false

  init(clusterRange: IPRange) { self.clusterRange = clusterRange }

  /// 24 for IPv4 and 64 for IPv6, or longer if there would be fewer than four subranges.
  var prefixLength: Int {
    max(clusterRange.family == .ipv4 ? 24 : 64, clusterRange.prefixLength + 2)
  }

  /// Records the state of the node with this UID; nil if it was deleted.
  mutating func update(uid: String, to node: CoreV1.Node?) {
    let (before, after) = (nodes[uid], node.map { [$0.spec.podCIDR] + $0.spec.podCIDRs })
    guard before != after else { return }
    nodes[uid] = after
    for range in (after ?? []).compactMap({ IPRange($0) }) { count(range, by: 1) }
    for range in (before ?? []).compactMap({ IPRange($0) }) { count(range, by: -1) }
    if let reserved = reservations.removeValue(forKey: uid) { count(reserved, by: -1) }
  }

  /// Whether the node with this UID exists and has no range.
  func isWaiting(uid: String) -> Bool { nodes[uid]?.first == "" }

  /// Returns the range for a node without one, the same on every retry; nil if none is free.
  ///
  /// A node that registers again gets its previous range if that is free, because its pods may
  /// still be running. Otherwise the search starts after the highest range in use.
  mutating func allocate(for node: CoreV1.Node) -> IPRange? {
    if let reserved = reservations[node.metadata.uid] { return reserved }
    let previous = node.metadata.annotation(NodeAnnotation.previousPodRange)
      .flatMap { IPRanges(parsing: $0)?[clusterRange.family] }
    guard !isFull, let range = freeRange(preferring: previous) else {
      isFull = true
      return nil
    }
    reservations[node.metadata.uid] = range
    count(range, by: 1)
    return range
  }

  private mutating func count(_ used: IPRange, by change: Int) {
    guard clusterRange.overlaps(used),
      let range = IPRange("\(used.first)/\(min(used.prefixLength, prefixLength))")?.masked
    else { return }
    let isLarge = range.prefixLength < prefixLength
    let before = (isLarge ? largeRanges[range] : subranges[range]) ?? 0
    let after: Int? = before + change > 0 ? before + change : nil
    if isLarge { largeRanges[range] = after } else { subranges[range] = after }
    if before == 0, after != nil {
      ends.insert(range.last, at: ends.lastIndex { $0 < range.last }.map { $0 + 1 } ?? 0)
    } else if before > 0, after == nil, let index = ends.lastIndex(of: range.last) {
      ends.remove(at: index)
      isFull = false
    }
  }

  private func freeRange(preferring previous: IPRange?) -> IPRange? {
    func isFree(_ range: IPRange) -> Bool {
      range.prefixLength == prefixLength && clusterRange.contains(range)
        && subranges[range.masked] == nil && !largeRanges.keys.contains(where: range.overlaps)
    }
    if let previous, isFree(previous) { return previous }
    func subrange(at start: IPAddress) -> IPRange? {
      IPRange(first: start, prefixLength: prefixLength).flatMap { isFree($0) ? $0 : nil }
    }
    // A free range begins right after a used one, or at the start of the cluster's range.
    for end in ends.reversed() {
      if let range = startOfSubrange(after: end).flatMap(subrange(at:)) { return range }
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
