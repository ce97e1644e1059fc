import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Queries that go through the index by key. They leave out a namespace that the caller may not
/// query.
extension LogSource {
  /// Returns the objects and collections at a revision.
  func objects(_ selection: KeySelection, at revision: Revision) async throws -> [LoggedEvent] {
    var found: [LoggedEvent] = []
    for (namespace, part) in requests(for: selection) {
      var query = ObjectQuery(revision: revision, namespace: namespace)
      query.selection = part
      do {
        found += try await allObjects(query).objects.filter { part.contains($0.key) }
      } catch let error as LogToolError where error.kind == .forbidden {}
    }
    return found
  }

  /// Returns the last writes of each selected key that `query` matches, newest first.
  func writes(to selection: KeySelection, last count: Int, _ query: ChangeQuery) async throws
    -> (changes: [Change], isComplete: Bool)
  {
    var (found, isComplete): ([Change], Bool) = ([], true)
    for (namespace, part) in requests(for: selection) {
      var query = query
      (query.selection, query.versionsPerKey) = (part, count)
      (query.filter.namespace, query.newestFirst) = (namespace, true)
      do {
        let page = try await changes(query)
        found += page.changes.filter { part.contains($0.event.key) }
        if page.next != nil { isComplete = false }
      } catch let error as LogToolError where error.kind == .forbidden {}
    }
    return (found.sorted { $0.event.revision > $1.event.revision }, isComplete)
  }

  /// Returns up to `query.limit` writes to one key, with their values.
  func writes(to key: Key, _ query: ChangeQuery) async throws -> (
    changes: [Change], isComplete: Bool
  ) {
    var query = query
    (query.filter.reference, query.includesValues) = (ObjectReference(key: key), true)
    var (found, bytes): ([Change], Int) = ([], 0)
    func hasRoom() -> Bool { found.count < query.limit && bytes < 32 << 20 }
    do {
      try await forEachPage(query) { page in
        found += page
        bytes += page.map(\.event.storedBytes).reduce(0, +)
        return hasRoom()
      }
    } catch let error as LogToolError where error.kind == .forbidden {}
    return (found, hasRoom())
  }

  /// Returns nil for a write that is compacted or hidden.
  func trace(of revision: Revision, key: Key) async throws -> CausalTrace? {
    do { return try await causes(of: revision, key: key) } catch let error as LogToolError
      where error.isOutOfSight
    {
      return nil
    }
  }

  /// Returns nil for a revision that is compacted, although its write may be an object's last.
  func retainedChange(of key: Key, notAfter revision: Revision) async throws -> Change? {
    do { return try await lastChange(of: key, notAfter: revision) } catch let error as LogToolError
      where error.kind == .compacted
    {
      return nil
    }
  }

  /// Splits a selection into parts that each have one authorization and a short URL.
  private func requests(for selection: KeySelection) -> [(namespace: String?, KeySelection)] {
    let all = selection.keys.map { ($0, false) } + selection.prefixes.map { ($0, true) }
    let groups = Dictionary(grouping: all) { key, _ -> String in
      let parts = key.description.split(separator: "/", omittingEmptySubsequences: false)
      let namespace = String(parts.dropFirst().first ?? "")
      return restrictedNamespace == nil || restrictedNamespace == namespace ? "" : namespace
    }
    return groups.sorted { $0.key < $1.key }.flatMap { namespace, entries in
      var (parts, bytes): ([KeySelection], Int) = ([], .max)
      for (key, isPrefix) in entries {
        if bytes > 4_000 { (parts, bytes) = (parts + [KeySelection()], 0) }
        let last = parts.count - 1
        if isPrefix { parts[last].prefixes.append(key) } else { parts[last].keys.append(key) }
        bytes += key.bytes.count + 20
      }
      return parts.map { (namespace.isEmpty ? nil : namespace, $0) }
    }
  }
}

extension KeySelection {
  init(_ subjects: some Sequence<Subject>) {
    let sorted = subjects.sorted()
    self.init(
      keys: sorted.filter { !$0.name.isEmpty }.map(\.key),
      prefixes: sorted.filter(\.name.isEmpty).map(\.key))
  }
}
