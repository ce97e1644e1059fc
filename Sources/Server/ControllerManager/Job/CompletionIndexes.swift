/// A set of completion indexes and its text in a Job's status, as `0,1,3-5`. Pure.
///
/// It is kept as ranges: a Job may have 2³¹ indexes, and a few letters may name them all.
struct CompletionIndexes: Equatable, CustomStringConvertible {
  /// In order, with a gap between each two.
  private(set) var ranges: [Range<Int>] = []

  init(_ indexes: some Sequence<Int> = []) { for index in indexes { insert(index) } }

  /// Reads what `description` writes; indexes from `completions` on are left out.
  init(parsing text: String, completions: Int) {
    var found: [Range<Int>] = []
    for part in text.split(separator: ",") {
      let ends = part.split(separator: "-").compactMap { Int($0) }
      guard let first = ends.first, let last = ends.last, first <= last, first >= 0 else {
        continue
      }
      let end = min(last, completions - 1)
      if first <= end { found.append(first..<end + 1) }
    }
    self.init(joining: found)
  }

  private init(joining found: [Range<Int>]) {
    for range in found.sorted(by: { $0.lowerBound < $1.lowerBound }) {
      if let last = ranges.last, range.lowerBound <= last.upperBound {
        ranges[ranges.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
      } else {
        ranges.append(range)
      }
    }
  }

  func union(_ other: Self) -> Self { Self(joining: ranges + other.ranges) }

  var count: Int { ranges.reduce(0) { $0 + $1.count } }

  /// How many ranges begin at `index` or before.
  private func position(_ index: Int) -> Int {
    var (low, high) = (0, ranges.count)
    while low < high {
      let middle = (low + high) / 2
      if ranges[middle].lowerBound <= index { low = middle + 1 } else { high = middle }
    }
    return low
  }

  func contains(_ index: Int) -> Bool {
    let next = position(index)
    return next > 0 && ranges[next - 1].contains(index)
  }

  mutating func insert(_ index: Int) {
    let next = position(index)
    if next > 0, ranges[next - 1].contains(index) { return }
    var (replaced, range) = (next..<next, index..<index + 1)
    if next > 0, ranges[next - 1].upperBound == index {
      replaced = next - 1..<next
      range = ranges[next - 1].lowerBound..<range.upperBound
    }
    if next < ranges.count, ranges[next].lowerBound == range.upperBound {
      replaced = replaced.lowerBound..<next + 1
      range = range.lowerBound..<ranges[next].upperBound
    }
    ranges.replaceSubrange(replaced, with: [range])
  }

  /// How many indexes are in both.
  func commonCount(_ other: Self) -> Int {
    var (mine, theirs, count) = (0, 0, 0)
    while mine < ranges.count, theirs < other.ranges.count {
      let (left, right) = (ranges[mine], other.ranges[theirs])
      count += left.clamped(to: right).count
      if left.upperBound < right.upperBound { mine += 1 } else { theirs += 1 }
    }
    return count
  }

  /// The first indexes below `completions` that are not in it, `limit` at most.
  func missing(below completions: Int, limit: Int) -> [Int] {
    var missing: [Int] = []
    var next = 0
    for range in ranges + [completions..<completions] where missing.count < limit {
      let end = min(range.lowerBound, completions)
      if next < end { missing += (next..<end).prefix(limit - missing.count) }
      next = range.upperBound
    }
    return missing
  }

  var description: String {
    ranges.map { range in
      // Only three or more in a row are drawn together.
      range.count > 2
        ? "\(range.lowerBound)-\(range.upperBound - 1)"
        : range.map(String.init).joined(separator: ",")
    }.joined(separator: ",")
  }
}
