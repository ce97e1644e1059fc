/// The live watches that have a `WatchPartition`, indexed by it.
struct PartitionedWatches {
  typealias Watch = WatchHub.Watch

  private typealias IndexID = WatchPartition.IndexID

  private struct Index {
    let values: WatchPartition.Index
    /// Watches by index value and key prefix.
    var watches: [[UInt8]: [Key: [ObjectIdentifier: Watch]]] = [:]
  }

  private var indexes: [IndexID: Index] = [:]
  private(set) var count: Int = 0

  var all: [Watch] {
    indexes.values.flatMap { $0.watches.values.flatMap { $0.values.flatMap(\.values) } }
  }

  mutating func insert(_ watch: Watch, _ partition: WatchPartition) {
    let id = IndexID(scope: partition.scope, name: partition.indexName)
    indexes[id, default: Index(values: partition.index)]
      .watches[partition.value, default: [:]][watch.prefix, default: [:]][ObjectIdentifier(watch)] =
      watch
    count += 1
  }

  mutating func remove(_ watch: Watch, _ partition: WatchPartition) {
    let (id, value) = (IndexID(scope: partition.scope, name: partition.indexName), partition.value)
    if indexes[id]?.watches[value]?[watch.prefix]?.removeValue(forKey: ObjectIdentifier(watch))
      != nil
    {
      count -= 1
    }
    guard indexes[id]?.watches[value]?[watch.prefix]?.isEmpty == true else { return }
    indexes[id]?.watches[value]?[watch.prefix] = nil
    if indexes[id]?.watches[value]?.isEmpty == true { indexes[id]?.watches[value] = nil }
    if indexes[id]?.watches.isEmpty == true { indexes[id] = nil }
  }

  /// Calls `deliver` once for each watch that at least one of the events belongs to.
  func route(_ events: [Event], deliver: (Watch, [Event]) -> Void) {
    for (id, index) in indexes {
      var byValue: [[UInt8]: [Event]] = [:]
      for event in events where event.key.hasPrefix(id.scope) {
        for value in index.values(event) { byValue[value, default: []].append(event) }
      }
      for (value, events) in byValue {
        for (prefix, watches) in index.watches[value] ?? [:] {
          let matching = events.filter { $0.key.hasPrefix(prefix) }
          if matching.isEmpty { continue }
          for watch in watches.values { deliver(watch, matching) }
        }
      }
    }
  }
}
