import JSONDocument
import KubernetesCore

/// The objects of one resource by key, with indexes. Pure; `Informer` guards it.
struct ObjectStore {
  private struct Index {
    var values: IndexFunction
    var keys: [String: Set<ObjectKey>] = [:]

    mutating func move(_ key: ObjectKey, from before: [String], to after: [String]) {
      for value in before {
        keys[value]?.remove(key)
        if keys[value]?.isEmpty == true { keys[value] = nil }
      }
      for value in after { keys[value, default: []].insert(key) }
    }
  }

  private(set) var objects: [ObjectKey: JSONValue] = [:]
  private var indexes: [String: Index] = [:]

  mutating func addIndex(_ name: String, _ values: @escaping IndexFunction) {
    var index = Index(values: values)
    for (key, object) in objects {
      for value in values(object) { index.keys[value, default: []].insert(key) }
    }
    indexes[name] = index
  }

  /// Removes and returns the index functions. The indexes stay valid while no object changes.
  mutating func takeIndexFunctions() -> [IndexFunction] {
    defer { indexes = indexes.mapValues { Index(values: { _ in [] }, keys: $0.keys) } }
    return indexes.values.map(\.values)
  }

  /// Sets or (with nil) removes; returns what was there.
  @discardableResult
  mutating func set(_ key: ObjectKey, _ object: JSONValue?) -> JSONValue? {
    let old =
      if let object { objects.updateValue(object, forKey: key) } else {
        objects.removeValue(forKey: key)
      }
    var position = indexes.startIndex
    while position != indexes.endIndex {
      let values = indexes.values[position].values
      let (before, after) = (old.map(values) ?? [], object.map(values) ?? [])
      if before != after { indexes.values[position].move(key, from: before, to: after) }
      indexes.formIndex(after: &position)
    }
    return old
  }

  /// Applies the last of several changes to one key, and returns the deltas from the stored object.
  mutating func skip(to change: InformerDelta) -> [InformerDelta] {
    var change = change
    guard let old = set(change.key, change.new) else {
      change.old = nil
      return change.new == nil ? [] : [change]
    }
    if Self.uid(of: old) == Self.uid(of: change.object) {
      if change.new != nil { change.old = old }
      return [change]
    }
    change.old = nil
    let deletion = InformerDelta(key: change.key, old: old, new: nil, revision: change.revision)
    return change.new == nil ? [deletion] : [deletion, change]
  }

  func entries(of name: String) -> [String: Set<ObjectKey>] {
    guard let index = indexes[name] else {
      preconditionFailure("no index named \(name)")
    }
    return index.keys
  }

  func find(index name: String, value: String) -> [JSONValue] {
    (entries(of: name)[value] ?? []).compactMap { objects[$0] }
  }

  /// Applies one event; nil where it changes nothing that is known.
  mutating func apply(_ event: WatchEvent) -> InformerDelta? {
    let key = ObjectKey(event.object)
    let revision = Self.revision(of: event.object)
    switch event.kind {
    case .bookmark: return nil
    case .added, .modified:
      let old = set(key, event.object)
      return InformerDelta(key: key, old: old, new: event.object, revision: revision)
    case .deleted:
      set(key, nil)
      // The event's object is newer than what was kept: it holds the last state.
      return InformerDelta(key: key, old: event.object, new: nil, revision: revision)
    }
  }

  /// Makes the store equal to a list and tells the differences, deletions first.
  mutating func replace(with items: [JSONValue], listRevision: UInt64) -> [InformerDelta] {
    var deltas: [InformerDelta] = []
    var listed: [ObjectKey: JSONValue] = [:]
    listed.reserveCapacity(items.count)
    for item in items { listed[ObjectKey(item)] = item }
    for (key, old) in objects {
      // An object of the same name with another uid is another object.
      if let new = listed[key], Self.uid(of: new) == Self.uid(of: old) { continue }
      set(key, nil)
      deltas.append(InformerDelta(key: key, old: old, new: nil, revision: listRevision))
    }
    for item in items {
      let key = ObjectKey(item)
      let version = item.at("metadata", "resourceVersion")
      if let old = objects[key], old.at("metadata", "resourceVersion") == version { continue }
      let old = set(key, item)
      deltas.append(
        InformerDelta(key: key, old: old, new: item, revision: Self.revision(of: item)))
    }
    return deltas
  }

  static func revision(of object: JSONValue) -> UInt64 {
    object.at("metadata", "resourceVersion")?.stringValue.flatMap { UInt64($0) } ?? 0
  }

  private static func uid(of object: JSONValue) -> JSONValue? { object.at("metadata", "uid") }
}
