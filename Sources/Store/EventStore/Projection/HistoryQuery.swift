import Keyspace

/// A filter, and how much of what it lets through is asked for.
struct HistoryQuery {
  private let filter: HistoryFilter
  private let cursor: HistoryCursor?
  private let limit: Int

  /// Events of few keys are looked up; those of many are on the way anyway.
  private static let fewEvents = 2_000

  /// - Parameter limit: 0: all.
  init(_ filter: HistoryFilter, after cursor: HistoryCursor?, limit: Int) {
    self.filter = filter
    self.cursor = cursor
    self.limit = limit
  }

  func events(in source: HistorySource) throws(ProjectionError) -> [HistoryEvent] {
    var found: [HistoryEvent] = []
    guard let range = try range(in: source) else { return found }
    if let places = try fewPlaces(in: range, source) { return try events(at: places, source) }
    try source.forEachEvent(
      in: range, newestFirst: filter.newestFirst
    ) { (block, row) throws(ProjectionError) in
      if isWanted(block, row) { found.append(event(block, row, source)) }
      return limit <= 0 || found.count < limit
    }
    return found
  }

  private func events(
    at places: [(key: Key, revision: Revision)], _ source: HistorySource
  ) throws(ProjectionError) -> [HistoryEvent] {
    let isNewestFirst = filter.newestFirst
    let places = places.sorted {
      isNewestFirst ? $0.revision > $1.revision : $0.revision < $1.revision
    }
    var found: [HistoryEvent] = []
    var next = 0
    while next < places.count, limit <= 0 || found.count < limit {
      var end = min(places.count, next + max(limit, 100))
      // Those of one revision have their own order.
      while end < places.count, places[end].revision == places[end - 1].revision { end += 1 }
      var part: [HistoryEvent] = []
      try source.find(Array(places[next..<end])) { _, block, row in
        if isWanted(block, row) { part.append(event(block, row, source)) }
      }
      part.sort { ($0.revision, $0.position) < ($1.revision, $1.position) }
      found += isNewestFirst ? part.reversed() : part
      next = end
    }
    return limit > 0 ? Array(found.prefix(limit)) : found
  }

  private func event(_ block: HistoryBlock, _ row: HistoryBlock.Row, _ source: HistorySource)
    -> HistoryEvent
  {
    guard filter.omitsValues else { return source.event(block, row) }
    var header = row
    header.value = 0..<0
    var event = source.event(block, header)
    event.omittedBytes = row.value.count
    return event
  }

  /// Among which ids the events are; `nil`: there are none. What was kept from before the compacted
  /// revision is no whole history, so it isn't listed.
  private func range(in source: HistorySource) throws(ProjectionError) -> ClosedRange<Int64>? {
    var first = ProjectionSchema.id(
      max(filter.fromRevision ?? 0, source.meta.compactedRevision &+ 1))
    var last = Int64.max
    if let from = filter.fromRevision, from >= 1 << 48 { return nil }
    if let through = filter.throughRevision, through < 1 << 48 {
      last = ProjectionSchema.id(through + 1) - 1
    }
    if let cursor {
      let id = ProjectionSchema.id(cursor.revision, position: cursor.position)
      if filter.newestFirst { last = min(last, id - 1) } else { first = max(first, id + 1) }
    }
    if let since = filter.sinceMilliseconds {
      guard let id = try source.firstID(since: since) else { return nil }
      first = max(first, id)
    }
    if let until = filter.untilMilliseconds {
      guard let id = try source.lastID(until: until) else { return nil }
      last = min(last, id)
    }
    return first <= last ? first...last : nil
  }

  /// What is asked for of an event, besides the range of its id.
  private func isWanted(_ block: HistoryBlock, _ row: HistoryBlock.Row) -> Bool {
    if let since = filter.sinceMilliseconds, row.timeMilliseconds < since { return false }
    if let until = filter.untilMilliseconds, row.timeMilliseconds > until { return false }
    if let cause = filter.cause, row.cause != cause { return false }
    if let cause = filter.minimumCause, row.cause < cause { return false }
    if let user = filter.user, !block.writers[row.writer].user.utf8.elementsEqual(user.utf8) {
      return false
    }
    if let verb = filter.verb, block.writers[row.writer].verb != verb { return false }
    if filter.key == nil, filter.prefixes.isEmpty { return true }
    let key = block.key(row)
    if let wanted = filter.key, key != wanted { return false }
    return filter.prefixes.isEmpty || filter.prefixes.contains { key.hasPrefix($0) }
  }

  /// Where the events of the keys are that are asked for; `nil` where these are all keys, or have
  /// many events.
  private func fewPlaces(
    in range: ClosedRange<Int64>, _ source: HistorySource
  ) throws(ProjectionError) -> [(key: Key, revision: Revision)]? {
    var starts = filter.prefixes
    if let key = filter.key { starts = [key] }
    guard !starts.isEmpty else { return nil }
    var places: [(key: Key, revision: Revision)] = []
    var seen = 0
    for start in Set(starts) {
      // One that begins with another has nothing else.
      if starts.contains(where: { $0 != start && start.hasPrefix($0) }) { continue }
      let end = filter.key.map { Key(bytes: $0.bytes + [0]) } ?? start.prefixEnd
      var versions = try source.versions(from: start)
      while let version = versions.first?.version {
        if let end, version.key >= end { break }
        seen += 1
        // A scan for a single key could read the whole history.
        if seen > Self.fewEvents, filter.key == nil { return nil }
        if range.contains(version.id) {
          places.append((version.key, ProjectionSchema.revision(ofID: version.id)))
        }
        try versions.next()
      }
    }
    return places
  }
}
