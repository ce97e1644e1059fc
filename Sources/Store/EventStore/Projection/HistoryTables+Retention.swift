import Keyspace

/// Forgetting history without a look at each block that has some of it.
///
/// What an event replaced is noted in `gone`. Only when half of a block's events are, it is written
/// anew with the others.
extension HistoryTables {
  /// A block that takes fewer bytes is put together with the next one that is written anew.
  private static let smallBytes: Int64 = 8 << 10

  /// Forgets what the events after `start`, up to `end`, replaced, and which of them are deletions.
  ///
  /// - Returns: how many events are forgotten.
  func forget(after start: Revision, through end: Revision) throws(ProjectionError) -> Int {
    var count = 0
    var next = ProjectionSchema.id(start &+ 1)
    let bound = ProjectionSchema.id(end &+ 1)
    while next < bound, let block = try block(from: next) {
      for row in block.rows[block.firstIndex(from: next)...] where row.id < bound {
        if row.previousRevision > 0 { try forget(row.previousRevision, &count) }
        if row.kind == .delete { try forget(row.revision, &count) }
      }
      next = block.lastID + 1
    }
    return count
  }

  private func forget(_ revision: Revision, _ count: inout Int) throws(ProjectionError) {
    try run(.forget, Int64(clamping: revision))
    try run(.countForgotten, ProjectionSchema.id(revision &+ 1) - 1)
    count += 1
  }

  /// Writes blocks anew that have little left of what is needed to read revisions from `compacted`
  /// on.
  func removeForgotten(compacted: Revision) throws(ProjectionError) {
    let bound = ProjectionSchema.id(compacted &+ 1)
    let statement = try statement(.thinBlocks)
    statement.bind(1, bound)
    var thin: [Int64] = []
    while try statement.step() { thin.append(statement.integer(0)) }
    statement.reset()
    for first in thin { try thinOut(first, before: bound) }
  }

  private func thinOut(_ first: Int64, before bound: Int64) throws(ProjectionError) {
    guard let block = try block(from: first), block.firstID == first else { return }
    var blocks = [block]
    if let small = try smallBlock(before: first) { blocks.insert(small, at: 0) }
    var left = HistoryBlockBuilder()
    for block in blocks {
      for index in try kept(block, before: bound) { left.add(block.event(block.rows[index])) }
    }
    for block in blocks {
      try removeBlock(block.firstID)
      try run(
        .removeForgotten, Int64(block.rows[0].revision),
        Int64(block.rows[block.rows.count - 1].revision))
      if block.firstID == lastBlock.firstID { closeBlock() }
    }
    if left.count > 0 { try put(left) }
  }

  private func smallBlock(before first: Int64) throws(ProjectionError) -> HistoryBlock? {
    let statement = try statement(.sizeBefore)
    statement.bind(1, first)
    defer { statement.reset() }
    guard try statement.step(), statement.integer(1) <= Self.smallBytes else { return nil }
    return try block(upTo: first - 1)
  }

  /// The places of events that are not forgotten.
  private func kept(
    _ block: HistoryBlock, before bound: Int64
  ) throws(ProjectionError) -> [Int] {
    let statement = try statement(.forgotten)
    statement.bind(1, block.rows[0].revision)
    statement.bind(2, block.rows[block.rows.count - 1].revision)
    var forgotten: Set<Revision> = []
    while try statement.step() { forgotten.insert(statement.unsigned(0)) }
    statement.reset()
    var kept: [Int] = []
    for (index, row) in block.rows.enumerated() {
      if forgotten.contains(row.revision) {
        // Where a revision has several events, the note may mean another of them.
        let hasOthers =
          index > 0 && block.rows[index - 1].revision == row.revision
          || index + 1 < block.rows.count && block.rows[index + 1].revision == row.revision
        guard hasOthers, let newest = try newest(of: block.key(row), before: bound),
          newest.id == row.id, newest.kind == .put
        else { continue }
      }
      kept.append(index)
    }
    return kept
  }
}
