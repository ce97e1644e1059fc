import Keyspace

extension HistoryQueries {
  /// Returns the last writes of each selected key, newest first. The page has a successor if a limit
  /// left any of them out.
  func changes(_ query: ChangeQuery, of selection: KeySelection) async throws -> ChangePage {
    var page = ChangePage(changes: [], through: min(query.through, session.newestRevision))
    guard let range = try range(of: query) else { return page }
    let keys = try await visibleKeys(in: selection, namespace: query.filter.namespace)
    var (headers, examined): ([LoggedEvent], Int) = ([], 0)
    // Generated names, such as those of a CronJob's pods, ascend with time.
    for key in keys.reversed() {
      guard examined < limits.selectedVersions else {
        page.next = range.lowerBound
        break
      }
      try Task.checkCancellation()
      let wanted = max(1, min(query.versionsPerKey, ChangeQuery.maximumLimit))
      var scan = EventScan(revisions: range, newestFirst: true, limit: wanted)
      scan.key = key
      var versions = try await session.headers(scan)
      examined += max(1, versions.count { access.permits(key, at: $0.revision) })
      // Status writes must not displace the edits of a named object.
      if query.filter.isExternalOnly, versions.count == wanted, selection.keys.contains(key),
        !versions.allSatisfy(\.isExternal)
      {
        scan.limit = ChangeQuery.maximumLimit
        versions = try await session.headers(scan)
      }
      headers += versions.filter {
        access.permits(key, at: $0.revision) && query.filter.matches($0)
      }
      .prefix(wanted)
    }
    var rest = headers.sorted { ($0.revision, $0.key) > ($1.revision, $1.key) }[...]
    let limit = max(1, min(query.limit, ChangeQuery.maximumLimit))
    var bytes = 0
    while !rest.isEmpty, page.changes.count < limit, bytes < limits.pageBytes {
      let chunk = Array(rest.prefix(min(Self.chunkSize, limit - page.changes.count)))
      rest = rest.dropFirst(chunk.count)
      for (event, previous) in try await matching(query.filter, chunk, bytes: &bytes) {
        try Task.checkCancellation()
        let change = Change(event: event, previous: previous)
        page.changes.append(query.includesValues ? change : change.withoutValues)
      }
    }
    page.next = rest.first?.revision ?? page.next
    return page
  }

  /// Includes deleted keys. Those that are selected by name come last.
  private func visibleKeys(in selection: KeySelection, namespace: String?) async throws -> [Key] {
    func isVisible(_ key: Key) -> Bool {
      (namespace.map(key.belongs) ?? true) && access.firstVisibleRevision(of: key) != nil
    }
    let parts = selection.disjoint
    var keys: [Key] = []
    for prefix in parts.prefixes {
      try Task.checkCancellation()
      guard prefix.description.count(where: { $0 == "/" }) >= 2 else {
        throw LogToolError("a prefix must begin with RESOURCE/NAMESPACE/", kind: .invalid)
      }
      if namespace.map(prefix.belongs) ?? true {
        keys += try await session.keys(prefix: prefix).filter(isVisible)
      }
    }
    return keys + parts.keys.filter(isVisible)
  }
}
