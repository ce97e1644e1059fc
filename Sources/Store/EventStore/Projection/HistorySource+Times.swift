import Keyspace

/// Finding times. Almost always one event follows the other in time; but a leader's clock may be
/// behind that of the one before, so what a block says is its least and its greatest time, and no
/// more.
extension HistorySource {
  /// The first id of the blocks that have events of a time or later; `nil`: there are none.
  func firstID(since timeMilliseconds: UInt64) throws(ProjectionError) -> Int64? {
    try bounds("min(first)", "greatest_ms >= ?", timeMilliseconds).min()
  }

  /// The last id of the blocks that have events of a time or earlier; `nil`: there are none.
  func lastID(until timeMilliseconds: UInt64) throws(ProjectionError) -> Int64? {
    try bounds("max(last)", "least_ms <= ?", timeMilliseconds).max()
  }

  private func bounds(
    _ which: String, _ condition: String, _ timeMilliseconds: UInt64
  ) throws(ProjectionError) -> [Int64] {
    var found: [Int64] = []
    for tables in tables {
      let statement = try connection.prepare(
        "SELECT \(which) FROM \(tables.schema).blocks WHERE \(condition)")
      statement.bind(1, Int64(clamping: timeMilliseconds))
      if try statement.step(), !statement.isNull(0) { found.append(statement.integer(0)) }
    }
    return found
  }

  /// The newest revision that happened at a time or before; `nil` where none is kept.
  func revision(atTime timeMilliseconds: UInt64) throws(ProjectionError) -> Revision? {
    var found: (time: UInt64, revision: Revision)?
    var kept: Set<Int64>?
    for tables in tables {
      // First the blocks that have both earlier and later events, then the others from the latest
      // on: the first of those that still has an event has none later.
      let blocks = try connection.prepare(
        """
        SELECT first, greatest_ms <= ?1 FROM \(tables.schema).blocks WHERE least_ms <= ?1
        ORDER BY 2, greatest_ms DESC, first DESC
        """)
      blocks.bind(1, Int64(clamping: timeMilliseconds))
      while try blocks.step() {
        guard let block = try tables.block(upTo: blocks.integer(0)) else { continue }
        var isThere = false
        for row in block.rows where row.timeMilliseconds <= timeMilliseconds {
          if row.revision <= meta.compactedRevision {
            if kept == nil { kept = try keptIDs() }
            guard kept?.contains(row.id) == true else { continue }
          }
          isThere = true
          let candidate = (time: row.timeMilliseconds, revision: row.revision)
          if found.map({ $0 < candidate }) ?? true { found = candidate }
        }
        if isThere, blocks.integer(1) == 1 { break }
      }
    }
    guard let closest = found?.revision else { return nil }
    return try search(for: timeMilliseconds).revision(closest: closest)
  }

  /// Returns a search over the retained events; an empty one if no clock jump surrounds the time.
  private func search(for time: UInt64) throws(ProjectionError) -> TimeSearch {
    var search = TimeSearch(milliseconds: time)
    let window = search.window
    func isDisordered(_ earlier: UInt64, _ later: UInt64) throws(ProjectionError) -> Bool {
      guard let first = try firstID(since: later), let last = try lastID(until: earlier) else {
        return false
      }
      return first < last
    }
    let isAhead = try isDisordered(time, window.upperBound)
    let isBehind = try isDisordered(window.lowerBound, time)
    guard isAhead || isBehind else { return search }
    let start = ProjectionSchema.id(meta.compactedRevision)
    for tables in tables {
      let blocks = try connection.prepare(
        """
        SELECT first, last, count, least_ms, greatest_ms FROM \(tables.schema).blocks
        WHERE last >= ? ORDER BY first
        """)
      blocks.bind(1, start)
      while try blocks.step() {
        let (least, greatest) = (blocks.unsigned(3), blocks.unsigned(4))
        if greatest < window.lowerBound || least > window.upperBound {
          search.add(
            through: ProjectionSchema.revision(ofID: blocks.integer(1)), milliseconds: least,
            count: Int(blocks.integer(2)))
          continue
        }
        for row in try tables.block(upTo: blocks.integer(0))?.rows ?? [] where row.id >= start {
          search.add(through: row.revision, milliseconds: row.timeMilliseconds)
        }
      }
    }
    return search
  }
}

extension HistoryReader {
  /// The newest revision that happened at `timeMilliseconds` (since 1970) or before; `nil` where
  /// none is kept.
  public func revision(atTime timeMilliseconds: UInt64) throws(ProjectionError) -> Revision? {
    try read { (source) throws(ProjectionError) in
      try source.revision(atTime: timeMilliseconds)
    }
  }
}
