import Keyspace

/// What a `HistoryReader` reads: the tables of a database, and maybe others with what comes after
/// it.
struct HistorySource {
  let connection: SQLiteConnection
  /// Oldest first; no event is in two of them.
  var tables: [HistoryTables]
  var meta: ProjectionMeta
  /// With what comes after the database.
  var newestRevision: Revision
  /// Later events may not be committed.
  var committedRevision: Revision = .max

  /// The first event after what is forgotten.
  private var firstWhole: Int64 { ProjectionSchema.id(meta.compactedRevision &+ 1) }

  // MARK: Events

  /// Visits events in their order, or in the reverse, until `body` returns false.
  func forEachEvent(
    in range: ClosedRange<Int64>, newestFirst: Bool = false,
    _ body: (HistoryBlock, HistoryBlock.Row) throws(ProjectionError) -> Bool
  ) throws(ProjectionError) {
    for tables in newestFirst ? tables.reversed() : tables {
      var next = newestFirst ? range.upperBound : range.lowerBound
      while range.contains(next),
        let block = try newestFirst ? tables.block(upTo: next) : tables.block(from: next)
      {
        let first = block.firstIndex(from: range.lowerBound)
        let end =
          range.upperBound == .max ? block.rows.count : block.firstIndex(from: range.upperBound + 1)
        guard first < end else { break }
        for offset in 0..<(end - first) {
          let row = block.rows[newestFirst ? end - 1 - offset : first + offset]
          guard try body(block, row) else { return }
        }
        next = newestFirst ? block.firstID - 1 : block.lastID + 1
      }
    }
  }

  func event(_ block: HistoryBlock, _ row: HistoryBlock.Row) -> HistoryEvent {
    block.event(row, isCommitted: row.revision <= committedRevision)
  }

  /// Looks for what revisions did to keys, each block once; visits what is there, by its place in
  /// the list.
  func find(
    _ places: [(key: Key, revision: Revision)],
    _ body: (Int, HistoryBlock, HistoryBlock.Row) -> Void
  ) throws(ProjectionError) {
    let order = places.indices.filter { places[$0].revision > 0 }
      .sorted { places[$0].revision < places[$1].revision }
    var block: HistoryBlock?
    for index in order {
      let (key, revision) = places[index]
      let id = ProjectionSchema.id(revision)
      if block.map({ $0.lastID < id }) ?? true {
        block = nil
        for tables in tables where block == nil { block = try tables.block(from: id) }
      }
      guard let block else { return }
      if let row = block.row(revision, key) { body(index, block, row) }
    }
  }

  // MARK: Versions

  /// The last event before `bound` that changed `key`.
  func newest(
    of key: Key, before bound: Int64
  ) throws(ProjectionError) -> (id: Int64, kind: Event.Kind)? {
    for tables in tables.reversed() {
      if let newest = try tables.newest(of: key, before: bound) { return newest }
    }
    return nil
  }

  func versions(from start: Key) throws(ProjectionError) -> MergedVersions {
    var cursors: [VersionCursor] = []
    for tables in tables { cursors += try tables.versions(from: start) }
    return MergedVersions(cursors)
  }

  /// Visits what was there before `bound`, in the order of keys, until `body` returns false.
  func forEachPresent(
    before bound: Int64, from start: Key = Key(bytes: []), to end: Key? = nil,
    _ body: (Key, Int64) -> Bool
  ) throws(ProjectionError) {
    var versions = try versions(from: start)
    var newest: (key: Key, id: Int64, kind: Event.Kind)?
    while let cursor = versions.first {
      let isAnother = newest.map { $0.key != cursor.version.key } ?? true
      if isAnother {
        if let newest, newest.kind == .put, !body(newest.key, newest.id) { return }
        newest = nil
        if let end, cursor.version.key >= end { return }
      }
      if cursor.version.id < bound {
        if newest == nil {
          newest = (cursor.version.key.copy, cursor.version.id, cursor.version.kind)
        } else {
          newest?.id = cursor.version.id
          newest?.kind = cursor.version.kind
        }
      }
      try versions.next()
    }
    if let newest, newest.kind == .put { _ = body(newest.key, newest.id) }
  }

  // MARK: What is forgotten

  /// Whether an event is needed for some revision that can be read. Others may be in their blocks
  /// still.
  func isKept(_ key: Key, _ id: Int64) throws(ProjectionError) -> Bool {
    guard id < firstWhole else { return true }
    guard let newest = try newest(of: key, before: firstWhole) else { return false }
    return newest.id == id && newest.kind == .put
  }

  /// The same for many events: what was there at the first revision that can be read.
  func keptIDs() throws(ProjectionError) -> Set<Int64> {
    guard meta.compactedRevision > 0 else { return [] }
    var kept: Set<Int64> = []
    try forEachPresent(before: firstWhole) { _, id in
      kept.insert(id)
      return true
    }
    return kept
  }

  func isKept(_ id: Int64, _ kept: Set<Int64>) -> Bool { id >= firstWhole || kept.contains(id) }
}
