import Keyspace
import KubernetesCore

extension Registry {
  /// Narrows `reader` to the entries that an exact name or `spec.nodeName` in `selection` allows.
  ///
  /// The result has every selected entry and possibly others, so the caller still applies the
  /// selectors. It is `reader` itself if nothing narrows the selection.
  func candidates(
    in reader: any KeyspaceReader, _ info: ResourceInfo, namespace: String?, name: String? = nil,
    selection: ListSelection
  ) async -> any KeyspaceReader {
    if let name = name ?? selection.fields?.exactName, namespace != nil || !info.namespaced {
      return KeySubset(of: reader, keys: [key(info, namespace: namespace, name: name)])
    }
    guard let node = NodeNameField.required(by: selection, of: info),
      let keys = await nodeIndexes.candidates(
        under: prefix(info, namespace: nil), on: node, at: reader.revision)
    else { return reader }
    return KeySubset(of: reader, keys: keys.sorted())
  }
}

/// A reader that shows only the given keys of another.
private struct KeySubset: KeyspaceReader {
  private let base: any KeyspaceReader
  private let keys: [Key]

  /// - Parameter keys: In ascending order. They need not exist.
  init(of base: any KeyspaceReader, keys: [Key]) {
    self.base = base
    self.keys = keys
  }

  var revision: Revision { base.revision }

  func get(_ key: Key) -> Entry? { keys.contains(key) ? base.get(key) : nil }

  func forEach(from start: Key, to end: Key?, _ body: (Entry) -> Bool) {
    for key in keys.drop(while: { $0 < start }) {
      if let end, key >= end { return }
      if let entry = base.get(key), !body(entry) { return }
    }
  }

  func range(from start: Key, to end: Key?, limit: Int) -> [Entry] {
    var entries: [Entry] = []
    forEach(from: start, to: end) { entry in
      entries.append(entry)
      return limit <= 0 || entries.count < limit
    }
    return entries
  }

  func count(from start: Key, to end: Key?) -> Int { range(from: start, to: end, limit: 0).count }
}
