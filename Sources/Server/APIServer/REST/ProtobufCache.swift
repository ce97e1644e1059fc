import Keyspace
import Synchronization

/// Holds the encoded items of recent protobuf lists.
///
/// A full cache admits nothing, because a list that exceeds it would evict each item before its
/// next use. Items leave after a period without use.
final class ProtobufCache: Sendable {
  struct ID: Hashable {
    var value: ValueIdentity
    var isMetadata: Bool
  }

  private struct Item {
    var bytes: [UInt8]
    var isUsed: Bool = true
  }

  private final class Shard: Sendable {
    let items: Mutex<[ID: Item]> = Mutex([:])
  }

  /// The table's slot and the allocator's headers.
  private static let itemOverhead: Int = 160
  private static let period: Duration = .seconds(30)

  private let capacity: Int
  private let shards: [Shard] = (0..<64).map { _ in Shard() }
  private let usedBytes: Atomic<Int> = Atomic(0)
  private let isExpiryScheduled: Atomic<Bool> = Atomic(false)

  /// - Parameter capacity: In bytes. Each thread can exceed it by one item.
  init(capacity: Int = 64 << 20) { self.capacity = capacity }

  var size: Int { usedBytes.load(ordering: .sequentiallyConsistent) }

  /// Returns the cached item, or else the result of `encode`.
  func item<Failure>(_ entry: Entry, isMetadata: Bool, encode: () throws(Failure) -> [UInt8])
    throws(Failure) -> [UInt8]
  {
    let id = ID(value: ValueIdentity(entry), isMetadata: isMetadata)
    let shard = shards[Int(entry.modRevision % Revision(shards.count))]
    let cached: [UInt8]? = shard.items.withLock { items in
      guard let index = items.index(forKey: id) else { return nil }
      if !items.values[index].isUsed { items.values[index].isUsed = true }
      return items.values[index].bytes
    }
    if let cached { return cached }
    let item = Item(bytes: try encode())
    let cost = Self.cost(id, item)
    if size + cost <= capacity, shard.items.withLock({ $0.updateValue(item, forKey: id) == nil }) {
      usedBytes.add(cost, ordering: .sequentiallyConsistent)
      scheduleExpiry()
    }
    return item.bytes
  }

  /// Drops the items that were not used since the last call.
  func expire() {
    for shard in shards {
      shard.items.withLock { items in
        for (id, item) in exchange(&items, with: [:]) {
          if item.isUsed {
            items[id] = Item(bytes: item.bytes, isUsed: false)
          } else {
            usedBytes.subtract(Self.cost(id, item), ordering: .sequentiallyConsistent)
          }
        }
      }
    }
  }

  private func scheduleExpiry() {
    guard !isExpiryScheduled.exchange(true, ordering: .sequentiallyConsistent) else { return }
    Task { [weak self] in
      try? await Task.sleep(for: Self.period)
      guard let self else { return }
      expire()
      isExpiryScheduled.store(false, ordering: .sequentiallyConsistent)
      if size > 0 { scheduleExpiry() }
    }
  }

  private static func cost(_ id: ID, _ item: Item) -> Int {
    id.value.retainedBytes + item.bytes.count + itemOverhead
  }
}
