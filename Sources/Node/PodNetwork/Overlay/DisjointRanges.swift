import KubernetesCore

/// A set of IP ranges that do not overlap. A lookup takes logarithmic time.
struct DisjointRanges: Sendable {
  /// Sorted by first address.
  private var ranges: [IPRange] = []

  /// Inserts all ranges, or none if one overlaps a member.
  ///
  /// - Returns: Whether they were inserted.
  @discardableResult
  mutating func insert(_ candidates: IPRanges) -> Bool {
    guard !candidates.contains(where: overlaps) else { return false }
    for range in candidates { ranges.insert(range, at: position(of: range)) }
    return true
  }

  private func overlaps(_ range: IPRange) -> Bool {
    let index = position(of: range)
    return ranges[max(index - 1, 0)..<min(index + 1, ranges.count)].contains { $0.overlaps(range) }
  }

  private func position(of range: IPRange) -> Int {
    var (low, high) = (0, ranges.count)
    while low < high {
      let middle = (low + high) / 2
      if ranges[middle].first < range.first { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
