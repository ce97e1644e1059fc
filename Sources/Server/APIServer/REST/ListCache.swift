import Synchronization

/// Holds encoded parts of recent lists.
///
/// A full cache admits nothing, because a list that exceeds it would evict each item before its
/// next use. Items leave after a period without use.
final class ListCache<ID: Hashable & Sendable, Value: Sendable>: Sendable {
  private struct Item {
    var value: Value
    var cost: Int
    var isUsed: Bool = true
  }

  private final class Shard: Sendable {
    let items: Mutex<[ID: Item]> = Mutex([:])
  }

  /// The table's slot and the allocator's headers.
  private static var itemOverhead: Int { 160 }
  private static var period: Duration { .seconds(30) }

  private let capacity: Int
  private let shards: [Shard] = (0..<64).map { _ in Shard() }
  private let usedBytes: Atomic<Int> = Atomic(0)
  private let isExpiryScheduled: Atomic<Bool> = Atomic(false)

  /// - Parameter capacity: In bytes. Each thread can exceed it by one item.
  init(capacity: Int = 64 << 20) { self.capacity = capacity }

  var size: Int { usedBytes.load(ordering: .sequentiallyConsistent) }

  func value(for id: ID) -> Value? {
    shard(of: id).items.withLock { items in
      guard let index = items.index(forKey: id) else { return nil }
      if !items.values[index].isUsed { items.values[index].isUsed = true }
      return items.values[index].value
    }
  }

  /// Drops the previous value of `id`, and stores the new one if it fits.
  ///
  /// - Parameter bytes: The memory that `id` and `value` retain.
  func store(_ value: Value, for id: ID, bytes: Int) {
    let item = Item(value: value, cost: bytes + Self.itemOverhead)
    shard(of: id).items.withLock { items in
      if let previous = items.removeValue(forKey: id) {
        usedBytes.subtract(previous.cost, ordering: .sequentiallyConsistent)
      }
      guard size + item.cost <= capacity else { return }
      items[id] = item
      usedBytes.add(item.cost, ordering: .sequentiallyConsistent)
    }
    scheduleExpiry()
  }

  /// Drops the items that were not used since the last call.
  func expire() {
    for shard in shards {
      shard.items.withLock { items in
        for (id, item) in exchange(&items, with: [:]) {
          if item.isUsed {
            items[id] = Item(value: item.value, cost: item.cost, isUsed: false)
          } else {
            usedBytes.subtract(item.cost, ordering: .sequentiallyConsistent)
          }
        }
      }
    }
  }

  private func shard(of id: ID) -> Shard { shards[abs(id.hashValue % shards.count)] }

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
}
