/// What came at least twice, by its hash, and within a bound of bytes. What comes once costs eight bytes, so
/// that things which are all different drive out nothing.
struct RecurringTable<Entry: Sendable>: Sendable {
  private struct Slot: Sendable {
    var hash: UInt64
    var byteCount: Int
    var entry: Entry
  }

  /// By the low bits of the hash.
  private var slots: [Slot?]
  /// Hashes of what came once.
  private var seen: [UInt64]
  /// Of what is kept.
  private(set) var bytes = 0
  private let maximumBytes: Int

  private static var slotCount: Int { 128 }
  private static var seenCount: Int { 512 }

  init(maximumBytes: Int) {
    self.maximumBytes = maximumBytes
    slots = Array(repeating: nil, count: Self.slotCount)
    seen = Array(repeating: 0, count: Self.seenCount)
  }

  /// What is kept under a hash; whoever asks makes sure that it is what was meant.
  subscript(hash: UInt64) -> Entry? {
    let slot = slots[Int(hash % UInt64(Self.slotCount))]
    return slot?.hash == hash ? slot?.entry : nil
  }

  /// Keeps an entry if its hash was seen before.
  ///
  /// - Returns: whether it is kept.
  mutating func offer(_ hash: UInt64, byteCount: Int, _ entry: @autoclosure () -> Entry) -> Bool {
    let memory = Int(hash >> 32) % Self.seenCount
    guard seen[memory] == hash else {
      seen[memory] = hash
      return false
    }
    let place = Int(hash % UInt64(Self.slotCount))
    let after = bytes - (slots[place]?.byteCount ?? 0) + byteCount
    guard after <= maximumBytes else {
      // What nobody asks for any more makes room in time.
      slots[Int(hash >> 16) % Self.slotCount].take().map { bytes -= $0.byteCount }
      return false
    }
    slots[place] = Slot(hash: hash, byteCount: byteCount, entry: entry())
    bytes = after
    return true
  }
}
