import Synchronization

/// Trees of large members that come again and again with the very same bytes: the specification of pods
/// that one controller makes, or who set which of their fields.
///
/// A parser that meets such bytes once more takes the tree that they gave before, which then is shared, instead
/// of building another one. Only what comes a second time is kept, so that documents that are all different
/// cost a look at their bytes and no memory.
public final class SubtreeCache: Sendable {
  /// Which members are looked for.
  public struct Place: Sendable {
    var name: String
    var depth: Int

    /// - Parameter depth: of the object that has the member; that of the document itself is 1.
    public init(_ name: String, depth: Int) {
      self.name = name
      self.depth = depth
    }
  }

  private struct Kept {
    var bytes: [UInt8]
    var tree: JSONValue
  }

  private let places: [Place]
  private let seed: UInt64
  private let kept: Mutex<State>

  private struct State {
    var table: RecurringTable<Kept>
    /// Hashes of texts that are kept, by what they begin with: `textsOfOpening` for each, the one that was
    /// last asked for first.
    var openings = [UInt64](repeating: 0, count: openingCount * textsOfOpening)

    mutating func note(_ hash: UInt64, opening: Int) {
      let present = openings[opening..<(opening + textsOfOpening)].firstIndex(of: hash)
      for place in (opening..<(present ?? opening + textsOfOpening - 1)).reversed() {
        openings[place + 1] = openings[place]
      }
      openings[opening] = hash
    }
  }

  private static let openingCount = 64
  private static let textsOfOpening = 4

  /// Below this a tree is as quickly built, and above it would take the room of many others.
  static let usefulBytes = 64...16_384

  /// - Parameters:
  ///   - seed: of the hash by which texts are found, so that nobody can choose texts that drive out each
  ///     other. Nothing that is parsed depends on it.
  ///   - maximumBytes: of the texts that are kept; their trees take about ten times as much.
  public init(_ places: [Place], seed: UInt64, maximumBytes: Int = 128 * 1024) {
    self.places = places
    self.seed = seed
    kept = Mutex(State(table: RecurringTable(maximumBytes: maximumBytes)))
  }

  /// Of the texts that are kept.
  var keptBytes: Int { kept.withLock { $0.table.bytes } }

  func concerns(_ name: String, depth: Int) -> Bool {
    for place in places where place.depth == depth && place.name == name { return true }
    return false
  }

  /// Of eight bytes at a time, multiplied and folded; two texts of one hash are told apart by their
  /// bytes.
  func hash(of bytes: UnsafeBufferPointer<UInt8>) -> UInt64 {
    let raw = UnsafeRawBufferPointer(bytes)
    var hash = seed ^ UInt64(truncatingIfNeeded: raw.count)
    func mix(_ word: UInt64) {
      // The fractional part of the golden ratio, as in Knuth's multiplicative hashing.
      hash = (hash ^ word) &* 0x9E37_79B9_7F4A_7C15
      hash ^= hash >> 32
    }
    var offset = 0
    while offset + 8 <= raw.count {
      mix(raw.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
      offset += 8
    }
    var rest: UInt64 = 0
    while offset < raw.count {
      rest = rest << 8 | UInt64(raw[offset])
      offset += 1
    }
    mix(rest)
    return hash
  }

  /// Where hashes of texts stand that begin as this one.
  private func opening(of bytes: UnsafeBufferPointer<UInt8>) -> Int {
    let hash = hash(of: UnsafeBufferPointer(rebasing: bytes[..<Self.usefulBytes.lowerBound]))
    return Int(hash % UInt64(Self.openingCount)) * Self.textsOfOpening
  }

  /// Compares 32 bytes at a time, of which a text has twice as many at least.
  private static func begins(_ bytes: UnsafeBufferPointer<UInt8>, with text: [UInt8]) -> Bool {
    guard text.count <= bytes.count, text.count >= usefulBytes.lowerBound else { return false }
    let bytes = UnsafeRawBufferPointer(bytes)
    return text.withUnsafeBytes { text in
      func difference(at offset: Int) -> UInt64 {
        text.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
          ^ bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
      }
      func isSame(at offset: Int) -> Bool {
        difference(at: offset) | difference(at: offset + 8) | difference(at: offset + 16)
          | difference(at: offset + 24) == 0
      }
      var offset = 0
      while offset + 32 <= text.count {
        guard isSame(at: offset) else { return false }
        offset += 32
      }
      // The last ones with some of those before them.
      return isSame(at: text.count - 32)
    }
  }

  /// The tree of an object whose text stands at the beginning of `bytes`, and how long that is. An object ends
  /// where it does whatever comes after it, so that nobody has to look for its end.
  func firstTree(in bytes: UnsafeBufferPointer<UInt8>) -> (tree: JSONValue, byteCount: Int)? {
    guard bytes.count >= Self.usefulBytes.lowerBound, bytes[0] == UInt8(ascii: "{") else {
      return nil
    }
    let opening = opening(of: bytes)
    return kept.withLock { state in
      for place in opening..<(opening + Self.textsOfOpening) {
        let hash = state.openings[place]
        guard let found = state.table[hash], Self.begins(bytes, with: found.bytes) else { continue }
        if place > opening { state.note(hash, opening: opening) }
        return (found.tree, found.bytes.count)
      }
      return nil
    }
  }

  /// The tree of the same bytes.
  func tree(of bytes: UnsafeBufferPointer<UInt8>, hash: UInt64) -> JSONValue? {
    let opening = opening(of: bytes)
    return kept.withLock { state in
      guard let found = state.table[hash], found.bytes.count == bytes.count,
        Self.begins(bytes, with: found.bytes)
      else { return nil }
      state.note(hash, opening: opening)
      return found.tree
    }
  }

  /// Keeps an object whose text this module wrote, if its bytes were seen before.
  ///
  /// - Returns: the tree that is kept, which is unread.
  func offer(written bytes: UnsafeBufferPointer<UInt8>, hash: UInt64) -> JSONValue? {
    let opening = opening(of: bytes)
    return kept.withLock { state in
      var tree: JSONValue?
      func kept() -> Kept {
        let text = Array(bytes)
        let made = JSONValue.object(JSONObject(UnreadObject(text, text.indices)))
        tree = made
        return Kept(bytes: text, tree: made)
      }
      if state.table.offer(hash, byteCount: bytes.count, kept()) {
        state.note(hash, opening: opening)
      }
      return tree
    }
  }

  /// Keeps a tree if its bytes were seen before.
  ///
  /// - Returns: whether it is kept.
  func offer(_ tree: JSONValue, of bytes: UnsafeBufferPointer<UInt8>, hash: UInt64) -> Bool {
    let opening = opening(of: bytes)
    return kept.withLock { state in
      let isKept = state.table.offer(
        hash, byteCount: bytes.count, Kept(bytes: Array(bytes), tree: tree))
      if isKept { state.note(hash, opening: opening) }
      return isKept
    }
  }
}

extension JSONParser {
  /// The value of a member that others may have with the same bytes.
  mutating func parseShared(_ cache: SubtreeCache) throws(JSONError) -> JSONValue {
    if let known = cache.firstTree(in: UnsafeBufferPointer(rebasing: bytes[position...])) {
      position += known.byteCount
      isSharing = true
      return known.tree
    }
    var scan = JSONScan.Cursor(bytes: bytes, position: position)
    guard scan.skipValue(), SubtreeCache.usefulBytes.contains(scan.position - position) else {
      return try parseValue()
    }
    let text = UnsafeBufferPointer(rebasing: bytes[position..<scan.position])
    let hash = cache.hash(of: text)
    if let tree = cache.tree(of: text, hash: hash) {
      position = scan.position
      isSharing = true
      return tree
    }
    if let written, text.count >= UnreadObject.usefulBytes, text[0] == UInt8(ascii: "{") {
      let kept = cache.offer(written: text, hash: hash)
      isSharing = isSharing || kept != nil
      defer { position = scan.position }
      return kept ?? .object(JSONObject(UnreadObject(written, position..<scan.position)))
    }
    let hadDuplicates = hasDuplicates
    hasDuplicates = false
    defer { hasDuplicates = hasDuplicates || hadDuplicates }
    let tree = try parseValue()
    // The scan is laxer than the parser: they must agree on where the value ends.
    if !hasDuplicates, position == scan.position, cache.offer(tree, of: text, hash: hash) {
      isSharing = true
    }
    return tree
  }
}
