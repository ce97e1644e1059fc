import Keyspace

extension Projection {
  /// Writes what was applied, in order, in one transaction. Entries that the projection already
  /// has are skipped, so a replay after a crash may begin anywhere before.
  ///
  /// - Throws: `noSpace` where the disk is full; nothing of the call was written then, and it can
  ///   be repeated.
  public func write(batch: [AppliedEntry]) throws(ProjectionError) { _ = try write([batch]) }

  /// The same of lists that follow each other.
  ///
  /// - Parameter maximumBytes: of the entries' payloads; what comes after so many is left for
  ///   another call.
  /// - Returns: whether everything is written.
  func write(
    _ lists: [[AppliedEntry]], maximumBytes: Int = .max
  ) throws(ProjectionError) -> Bool {
    guard let start = lists.first(where: { !$0.isEmpty })?.first,
      let end = lists.last(where: { !$0.isEmpty })?.last, end.index > meta.appliedIndex
    else { return true }
    // With a gap in it the state could not be loaded again, and the log may have let go of the rest.
    // The first entry of all is a leader's empty one.
    guard start.index <= max(meta.appliedIndex, 1) + 1 else {
      throw .failed("entries from \(meta.appliedIndex + 1) are missing before entry \(start.index)")
    }
    var requests = RequestBlock()
    let first = meta.appliedIndex + 1
    let last = Self.entry(after: maximumBytes, from: first, in: lists) ?? end
    var (count, bytes) = (0, 0)
    do {
      try connection.transaction { () throws(ProjectionError) in
        for list in lists {
          // By position: an entry that is taken out of its list is copied, with all its references.
          for position in list.indices
          where list[position].index >= first && list[position].index <= last.index {
            if let transaction = list[position].transaction {
              try tables.add(transaction.events)
              // Such a transaction writes this key first, so one comparison suffices.
              if transaction.events.first?.key == ClusterFeatures.requiredKey {
                try ProjectionSchema.requireFeatureSupport(connection)
              }
              if !transaction.isRetry { requests.add(transaction.requestID, transaction.result) }
            }
            if let membership = list[position].membership {
              try write(membership: membership.encoded)
            }
            count += 1
            bytes += list[position].bytes
          }
        }
        try tables.store(compacted: meta.compactedRevision)
        try write(requests)
        statements.setMeta.bind(1, last.index)
        statements.setMeta.bind(2, last.term)
        statements.setMeta.bind(3, last.revision)
        statements.setMeta.bind(4, last.stateHash)
        try statements.setMeta.run()
      }
    } catch {
      tables.abandon()
      throw error
    }
    nextRequest += Int64(requests.count)
    meta.appliedIndex = last.index
    meta.appliedTerm = last.term
    meta.revision = last.revision
    meta.stateHash = last.stateHash
    unsyncedEntries += count
    writtenBytes += bytes
    try connection.checkpointIfDue()
    if unsyncedEntries >= syncEntries { try sync() }
    return last.index == end.index
  }

  /// The one with which the entries from `first` on come to so many bytes.
  private static func entry(
    after maximumBytes: Int, from first: UInt64, in lists: [[AppliedEntry]]
  ) -> AppliedEntry? {
    guard maximumBytes < .max else { return nil }
    var bytes = 0
    for list in lists {
      for position in list.indices where list[position].index >= first {
        bytes += list[position].bytes
        if bytes >= maximumBytes { return list[position] }
      }
    }
    return nil
  }

  private func write(membership: [UInt8]) throws(ProjectionError) {
    statements.setMembership.bind(1, membership)
    try statements.setMembership.run()
  }

  private func write(_ requests: RequestBlock) throws(ProjectionError) {
    guard requests.count > 0 else { return }
    let add = statements.addRequests
    add.bind(1, nextRequest)
    add.bind(2, Int64(requests.count))
    try add.run(lending: requests.bytes, at: 3)
    let first = nextRequest + Int64(requests.count - TransactionLimits.rememberedRequests)
    if first > 1 {
      statements.forgetRequests.bind(1, first)
      try statements.forgetRequests.run()
    }
  }
}
