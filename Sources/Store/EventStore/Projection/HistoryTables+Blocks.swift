import Keyspace

extension HistoryTables {
  // MARK: Writing, in a transaction of the database

  /// Adds events, all of one revision in one call. They are in the database after `store`.
  func add(_ events: [Event]) throws(ProjectionError) {
    var position = 0
    var revision: Revision = 0
    for event in events {
      position = event.revision == revision ? position + 1 : 0
      revision = event.revision
      try makeRoom(for: revision)
      lastBlock.add(event, position: position)
      changed.add(event.key, id: lastBlock.lastID, kind: event.kind)
    }
  }

  func add(_ event: HistoryEvent) throws(ProjectionError) {
    try makeRoom(for: event.revision)
    lastBlock.add(event)
    changed.add(event.key, id: lastBlock.lastID, kind: event.kind)
  }

  private func makeRoom(for revision: Revision) throws(ProjectionError) {
    if lastBlock.isFull(before: revision) {
      if isBlockChanged { try storeLastBlock() }
      lastBlock.removeAll()
    }
    isBlockChanged = true
  }

  /// Writes what was added.
  ///
  /// - Parameter compacted: no earlier revision is to be read any more.
  func store(compacted: Revision) throws(ProjectionError) {
    if isBlockChanged { try storeLastBlock() }
    var run = try VersionRunWriter(self)
    try changed.forEachRow { (key, id, kind) throws(ProjectionError) in
      try run.add(key, id: id, kind: kind)
    }
    try run.finish()
    changed.removeAll()
    try mergeRuns(compacted: compacted)
  }

  /// Forgets what was added and is not in the database, as its transaction was rolled back.
  func abandon() {
    changed.removeAll()
    closeBlock()
  }

  /// What comes next begins another block.
  func closeBlock() {
    lastBlock.removeAll()
    isBlockChanged = false
  }

  private func storeLastBlock() throws(ProjectionError) {
    try put(lastBlock)
    isBlockChanged = false
  }

  func put(_ block: HistoryBlockBuilder) throws(ProjectionError) {
    let size = try run(.putBytes, sealing: block.bytes, compresses: true, at: 2) {
      $0.bind(1, block.firstID)
    }
    try run(
      .putBlock, block.firstID, block.lastID, Int64(block.count), Int64(size),
      Int64(clamping: block.leastMilliseconds), Int64(clamping: block.greatestMilliseconds))
  }

  func removeBlock(_ first: Int64) throws(ProjectionError) {
    try run(.removeBlock, first)
    try run(.removeBytes, first)
  }

  /// Writes the blocks anew that have an event between two ids, with those events for which
  /// `isKept` holds.
  func rewrite(
    from first: Int64 = 0, through last: Int64 = .max, _ isKept: (Int64) -> Bool
  ) throws(ProjectionError) {
    closeBlock()
    var written = HistoryBlockBuilder()
    var next: Int64? = first
    while let id = next, let block = try block(from: id), block.firstID <= last {
      try removeBlock(block.firstID)
      for row in block.rows where isKept(row.id) {
        if written.isFull(before: row.revision) {
          try put(written)
          written.removeAll()
        }
        written.add(block.event(row))
      }
      next = block.lastID < last ? block.lastID + 1 : nil
    }
    if written.count > 0 { try put(written) }
  }

  // MARK: Reading

  /// The first block that has `id` or a later event.
  func block(from id: Int64) throws(ProjectionError) -> HistoryBlock? {
    guard let block = try block(.blockFrom, id) else { return nil }
    guard block.lastID >= id else { throw .damaged("a history block ends too early") }
    return block
  }

  /// The last block that has `id` or an earlier event.
  func block(upTo id: Int64) throws(ProjectionError) -> HistoryBlock? {
    guard let block = try block(.blockUpTo, id) else { return nil }
    guard block.firstID <= id else { throw .damaged("a history block starts too late") }
    return block
  }

  private func block(_ query: Query, _ id: Int64) throws(ProjectionError) -> HistoryBlock? {
    let statement = try statement(query)
    defer { statement.reset() }
    statement.bind(1, id)
    guard try statement.step() else { return nil }
    return try HistoryBlock(statement.opened(0))
  }
}

extension SQLiteStatement {
  /// The content of a sealed row.
  func opened(_ column: Int32) throws(ProjectionError) -> [UInt8] {
    try SealedRow.open(borrowedBytes(column))
  }
}
