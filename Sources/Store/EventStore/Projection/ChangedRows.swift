import Keyspace

#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

/// Which events of a batch changed which keys, to be read in the order of the keys.
///
/// The keys' bytes lie one behind the other: they are looked at again only when the events are out
/// of the processor's cache.
struct ChangedRows {
  private struct Place {
    /// Of the key, the eight bytes behind what all keys begin with.
    var head: UInt64
    var index: Int
  }

  private struct Row {
    /// Where its key ends; it begins where that of the row before ends.
    var end: Int
    var id: Int64
    var kind: Event.Kind
  }

  private var keys: [UInt8] = []
  private var rows: [Row] = []
  /// So many bytes all keys have alike.
  private var shared = 0

  var isEmpty: Bool { rows.isEmpty }

  /// A row; those of one key come in the order of their ids.
  mutating func add(_ key: Key, id: Int64, kind: Event.Kind) {
    if rows.isEmpty { shared = key.bytes.count }
    keys.append(contentsOf: key.bytes)
    rows.append(Row(end: keys.count, id: id, kind: kind))
    shared = keys.withUnsafeBufferPointer { keys in
      let start = keys.count - key.bytes.count
      let end = min(shared, key.bytes.count)
      guard let first = keys.baseAddress, memcmp(first, first + start, end) != 0 else { return end }
      var count = 0
      while keys[count] == keys[start + count] { count += 1 }
      return count
    }
  }

  mutating func removeAll() {
    // A burst's room is not kept: the next batch may be far away.
    self = ChangedRows()
  }

  /// By key, then by id.
  func forEachRow(
    _ body: (Key, Int64, Event.Kind) throws(ProjectionError) -> Void
  ) throws(ProjectionError) {
    var key = Key(bytes: [])
    for place in sorted() {
      let row = rows[place.index]
      key.bytes.removeAll(keepingCapacity: true)
      key.bytes.append(contentsOf: keys[range(place.index)])
      try body(key, row.id, row.kind)
    }
  }

  private func range(_ index: Int) -> Range<Int> {
    (index == 0 ? 0 : rows[index - 1].end)..<rows[index].end
  }

  /// By key, then by age. Most comparisons are of one word each, without a look at the keys.
  private func sorted() -> [Place] {
    keys.withUnsafeBytes { keys in
      var places = rows.indices.map { index in
        let range = range(index)
        return Place(
          head: Self.word(keys, range.lowerBound + shared, range.upperBound), index: index)
      }
      places.sort { left, right in
        if left.head != right.head { return left.head < right.head }
        let (leftRange, rightRange) = (range(left.index), range(right.index))
        if let start = keys.baseAddress {
          let order = memcmp(
            start + leftRange.lowerBound, start + rightRange.lowerBound,
            min(leftRange.count, rightRange.count))
          if order != 0 { return order < 0 }
        }
        return leftRange.count == rightRange.count
          ? left.index < right.index : leftRange.count < rightRange.count
      }
      return places
    }
  }

  /// Eight bytes as a number that sorts as they do; behind the key's end there are zeros.
  private static func word(_ keys: UnsafeRawBufferPointer, _ start: Int, _ end: Int) -> UInt64 {
    if keys.count - start >= 8 {
      let word = UInt64(bigEndian: keys.loadUnaligned(fromByteOffset: start, as: UInt64.self))
      let missing = UInt64(max(0, 8 - (end - start)) * 8)
      return missing == 64 ? 0 : (word >> missing) << missing
    }
    var word: UInt64 = 0
    for index in start..<(start + 8) { word = word << 8 | UInt64(index < end ? keys[index] : 0) }
    return word
  }
}
