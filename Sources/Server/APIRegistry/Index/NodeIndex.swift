import Keyspace

/// The keys of one resource's objects by `spec.nodeName`, for a range of recent revisions. Pure.
///
/// It holds no values, and its keys share their bytes with the store's, so an object costs one
/// slot of a set.
struct NodeIndex: Sendable {
  private struct Departure: Sendable {
    var revision: Revision
    var node: String
    var key: Key
  }

  private let maximumDepartures: Int
  private var keysByNode: [String: Set<Key>] = [:]
  /// The latest removals of a key from a node, oldest first. They serve reads of older revisions.
  private var departures: [Departure] = []
  /// The oldest revision that `candidates` covers.
  private(set) var oldestRevision: Revision
  /// The revision through which all events are applied.
  private(set) var revision: Revision

  init(_ reader: any KeyspaceReader, prefix: Key, maximumDepartures: Int = 4_096) {
    self.maximumDepartures = maximumDepartures
    oldestRevision = reader.revision
    revision = reader.revision
    reader.forEach(from: prefix, to: prefix.prefixEnd) { entry in
      if let node = NodeNameField.value(in: entry.value) {
        keysByNode[node, default: []].insert(entry.key)
      }
      return true
    }
  }

  /// Applies all of the resource's events after `revision` and through `upTo`, in order.
  mutating func apply(_ events: [Event], upTo: Revision) {
    for event in events {
      let node = event.kind == .put ? NodeNameField.value(in: event.value) : nil
      // Most updates keep their node, which this finds without scanning the previous value.
      if let node, keysByNode[node]?.contains(event.key) == true { continue }
      // The previous entry has the store's copy of the key.
      let key = event.previous?.key ?? event.key
      if let old = event.previous.flatMap({ NodeNameField.value(in: $0.value) }) {
        remove(key, from: old, at: event.revision)
      }
      if let node { keysByNode[node, default: []].insert(key) }
    }
    revision = max(revision, upTo)
  }

  /// Returns, in no order, a superset of the keys whose objects named `node` at `revision`.
  ///
  /// - Returns: Nil if the index does not cover `revision`, or the node has more than `limit` keys.
  func candidates(on node: String, at revision: Revision, limit: Int = .max) -> Set<Key>? {
    guard (oldestRevision...self.revision).contains(revision) else { return nil }
    var keys = keysByNode[node] ?? []
    guard keys.count <= limit else { return nil }
    for departure in departures.reversed() {
      guard departure.revision > revision else { break }
      if departure.node == node { keys.insert(departure.key) }
    }
    return keys
  }

  private mutating func remove(_ key: Key, from node: String, at revision: Revision) {
    keysByNode[node]?.remove(key)
    if keysByNode[node]?.isEmpty == true { keysByNode[node] = nil }
    departures.append(Departure(revision: revision, node: node, key: key))
    guard departures.count > maximumDepartures else { return }
    let dropped = departures.count - maximumDepartures / 2
    oldestRevision = departures[dropped - 1].revision
    departures.removeFirst(dropped)
  }
}
