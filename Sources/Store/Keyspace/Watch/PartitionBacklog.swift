/// The positions of the event window's events under each value of one partition index.
///
/// It is extended when a watch resumes, so a write pays nothing for it, and many watches that resume
/// together compute the index of each event once.
struct PartitionBacklog: Sendable {
  /// The positions that are indexed. A position counts the events that the window ever held.
  private(set) var indexed: Range<Int>
  private var positions: [[UInt8]: [Int]] = [:]

  init(start: Int) { indexed = start..<start }

  /// Indexes the events up to `end`. `event` returns nil for one outside the partition's scope.
  mutating func extend(to end: Int, by index: WatchPartition.Index, event: (Int) -> Event?) {
    for position in indexed.upperBound..<end {
      for value in event(position).map(index) ?? [] {
        positions[value, default: []].append(position)
      }
    }
    indexed = indexed.lowerBound..<end
  }

  /// The ascending positions of a value's events, from `start` on.
  func positions(of value: [UInt8], from start: Int) -> ArraySlice<Int> {
    let all = positions[value] ?? []
    return all[(all.lastIndex { $0 < start }.map { $0 + 1 } ?? 0)...]
  }
}
