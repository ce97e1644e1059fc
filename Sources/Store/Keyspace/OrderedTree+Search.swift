#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

/// Searches among the keys of a node, without a look at the keys.
///
/// Keys that are neighbours begin alike; of what comes behind that, eight bytes of each are kept in the
/// node as a number, and a search compares those. Only keys with the same number are compared themselves.
/// (Prefix truncation and poor man's normalized keys: Graefe, "Modern B-Tree Techniques", 2011, §3.5.)
extension OrderedTree.Node {
  /// The first index whose key is not below `key`; whether it is that very key; and whether `key` begins
  /// as those of the node do.
  ///
  /// - Parameter known: so many bytes `key` has in common with all keys of this subtree, as where they are
  ///   in the tree tells: see `known(at:)`. Those that come behind it are nearly always few.
  @inline(__always)
  func find(_ key: Key, known: Int = 0) -> (index: Int, isThere: Bool, isAlike: Bool) {
    let count = keyCount
    let shared = header.shared
    if shared > known {
      let order = orderOfBeginning(key, known)
      if order != 0 { return (order < 0 ? 0 : count, false, false) }
    }
    let head = key.word(at: shared)
    let heads = heads
    // Where the heads that are not below `head` begin; mostly that is the place.
    var low = 0
    var high = count
    while low < high {
      let middle = (low + high) / 2
      if heads[middle] < head { low = middle + 1 } else { high = middle }
    }
    while low < count, heads[low] == head {
      if header.keys[low] == key { return (low, true, true) }
      if key < header.keys[low] { break }
      low += 1
    }
    return (low, false, true)
  }

  /// How the first bytes of `key` compare with those that all keys of the node have alike.
  private func orderOfBeginning(_ key: Key, _ known: Int) -> Int {
    let shared = header.shared
    if known >= shared - 8 {
      let last = Self.lastBytes(of: key, before: shared)
      return last == header.lastShared ? 0 : last < header.lastShared ? -1 : 1
    }
    let first = header.keys[0]
    var offset = key.bytesAlike(first)
    // One of them may end here, and the other go on with zeros.
    while offset < shared {
      let others = UInt64(64 - 8 * min(8, shared - offset))
      let (own, other) = (key.word(at: offset) >> others, first.word(at: offset) >> others)
      if own != other { return own < other ? -1 : 1 }
      offset += 8
    }
    return 0
  }

  /// The first index whose key is not below `key`.
  func lowerBound(_ key: Key) -> Int { find(key).index }

  /// The child whose range contains `key`.
  func childIndex(for key: Key, known: Int = 0) -> Int {
    let (index, isThere, _) = find(key, known: known)
    return isThere ? index + 1 : index
  }

  /// How many bytes the keys of the child at `index` have alike with each other, and with each key that
  /// belongs there: at least those of the keys to both sides of it.
  ///
  /// - Parameter known: the same of this node.
  @inline(__always)
  func known(at index: Int, _ known: Int) -> Int {
    guard index > 0, index < keyCount else { return known }
    let alike = (heads[index - 1] ^ heads[index]).leadingZeroBitCount / 8
    return max(known, header.shared + alike)
  }

  // MARK: Changing keys

  func take(_ keys: [Key]) {
    header.keys = keys
    header.keyCount = keys.count
    index()
  }

  /// - Parameter isAlike: as `find` told; the node is referenced by the mutating tree alone.
  func insertKey(_ key: Key, at position: Int, isAlike: Bool) {
    if !isAlike { shorten(to: key.bytesAlike(header.keys[0])) }
    let count = keyCount
    (heads + position + 1).update(from: heads + position, count: count - position)
    heads[position] = key.word(at: header.shared)
    header.keys.insert(key, at: position)
    header.keyCount = count + 1
  }

  func removeKey(at position: Int) {
    header.keys.remove(at: position)
    let count = keyCount - 1
    (heads + position).update(from: heads + position + 1, count: count - position)
    header.keyCount = count
    // Of no keys nothing is known, and nothing alike.
    if count == 0 { index() }
  }

  /// Removes the keys from `position` on, and returns them. They are moved: nothing of them that is
  /// elsewhere in memory is touched.
  func takeKeys(from position: Int) -> [Key] {
    let count = keyCount - position
    let taken = [Key](unsafeUninitializedCapacity: Self.maximumKeys + 1) { buffer, taken in
      for index in (0..<count).reversed() {
        buffer.initializeElement(at: index, to: header.keys.removeLast())
      }
      taken = count
    }
    header.keyCount = position
    lengthen()
    return taken
  }

  /// Has fewer bytes count as alike; one key tells what the others have there.
  private func shorten(to shared: Int) {
    let removed = header.shared - shared
    guard removed > 0 else { return }
    let first = header.keys[0]
    let word = first.word(at: shared)
    for position in 0..<keyCount {
      heads[position] =
        removed >= 8
        ? word
        : word & ~(UInt64.max >> UInt64(8 * removed)) | heads[position] >> UInt64(8 * removed)
    }
    header.shared = shared
    header.lastShared = Self.lastBytes(of: first, before: shared)
  }

  /// Looks how much the keys have alike after others were removed, if most of what their numbers tell is.
  private func lengthen() {
    let count = keyCount
    guard count > 0, (heads[0] ^ heads[count - 1]).leadingZeroBitCount >= 32 else { return }
    index()
  }

  private func index() {
    guard let first = header.keys.first, let last = header.keys.last else {
      (header.shared, header.lastShared) = (0, 0)
      return
    }
    // What the outermost keys have alike, those between them have too.
    let shared = first.bytesAlike(last)
    header.shared = shared
    header.lastShared = Self.lastBytes(of: first, before: shared)
    for position in 0..<keyCount { heads[position] = header.keys[position].word(at: shared) }
  }

  /// The bytes before an offset, eight at most, as a number.
  private static func lastBytes(of key: Key, before end: Int) -> UInt64 {
    if end >= 8 { return key.word(at: end - 8) }
    return end == 0 ? 0 : key.word(at: 0) >> UInt64(64 - 8 * end)
  }
}

extension Key {
  /// With how many same bytes both begin.
  func bytesAlike(_ other: Key) -> Int {
    bytes.withUnsafeBytes { left in
      other.bytes.withUnsafeBytes { right in
        let common = min(left.count, right.count)
        var count = 0
        while count + 8 <= common {
          let difference =
            left.loadUnaligned(fromByteOffset: count, as: UInt64.self)
            ^ right.loadUnaligned(fromByteOffset: count, as: UInt64.self)
          if difference != 0 { return count + difference.littleEndian.trailingZeroBitCount / 8 }
          count += 8
        }
        while count < common, left[count] == right[count] { count += 1 }
        return count
      }
    }
  }
}
