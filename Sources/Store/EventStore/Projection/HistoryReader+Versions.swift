import Keyspace

// Lookups in the index of versions.
extension HistoryReader {
  /// Returns the event that wrote each key at its revision; nil for one that is not retained.
  public func events(of versions: [(key: Key, revision: Revision)]) throws(ProjectionError)
    -> [HistoryEvent?]
  {
    try read { (source) throws(ProjectionError) in
      var found = [HistoryEvent?](repeating: nil, count: versions.count)
      try source.find(versions) { index, block, row in found[index] = source.event(block, row) }
      for case (let index, let event?) in found.enumerated() {
        let id = ProjectionSchema.id(event.revision, position: event.position)
        if try !source.isKept(event.key, id) { found[index] = nil }
      }
      return found
    }
  }

  /// Returns the first `limit` keys in `start..<end` that existed at `revision`, each with the
  /// revision that last wrote it.
  public func versions(at revision: Revision, from start: Key, to end: Key?, limit: Int)
    throws(ProjectionError) -> [(key: Key, revision: Revision)]
  {
    try read { (source) throws(ProjectionError) in
      var found: [(key: Key, revision: Revision)] = []
      let bound = ProjectionSchema.id(revision &+ 1)
      try source.forEachPresent(before: bound, from: start, to: end) { key, id in
        found.append((key, ProjectionSchema.revision(ofID: id)))
        return found.count < limit
      }
      return found
    }
  }

  /// Returns the keys with `prefix` that have a version in the index, in order.
  public func keys(prefix: Key) throws(ProjectionError) -> [Key] {
    try read { (source) throws(ProjectionError) in
      var keys: [Key] = []
      var versions = try source.versions(from: prefix)
      while let cursor = versions.first, cursor.version.key.hasPrefix(prefix) {
        if keys.last != cursor.version.key { keys.append(cursor.version.key.copy) }
        try versions.next()
      }
      return keys
    }
  }
}
