import Keyspace

/// What a step of retention did.
public struct ProjectionPruning: Sendable, Hashable {
  public var removedRows: Int
  public var compactedRevision: Revision
  /// False: there is more to remove; call again.
  public var isComplete: Bool
}

/// History that is not to go for the size of the database alone.
public struct RecentHistory: Sendable, Hashable {
  /// It begins then, in milliseconds since 1970.
  public var sinceMilliseconds: UInt64
  /// The revision before it, if known. Replaces `sinceMilliseconds`, which a wrong clock falsifies.
  public var afterRevision: Revision?
  /// Beyond so many bytes of database it goes as well.
  public var maximumBytes: Int

  public init(sinceMilliseconds: UInt64, maximumBytes: Int) {
    self.sinceMilliseconds = sinceMilliseconds
    self.maximumBytes = maximumBytes
  }
}

extension Projection {
  /// Revisions removed in one step at most, so that writing never waits long.
  static let stepRevisions: UInt64 = 2_000

  /// Forgets history that is older than `timeMilliseconds` (since 1970), and the oldest beyond
  /// `maximumBytes` of database: a step of it, to be repeated until it is complete.
  ///
  /// - Parameters:
  ///   - floor: what is before this revision goes in any case.
  ///   - recent: what `maximumBytes` spares.
  ///
  /// Whatever is needed to read a revision from the new `compactedRevision` on stays: also the
  /// row of a key that was last written long before it.
  public func prune(
    olderThan timeMilliseconds: UInt64?, maximumBytes: Int?, upTo floor: Revision = 0,
    sparing recent: RecentHistory? = nil
  ) throws(ProjectionError) -> ProjectionPruning {
    let byTime = max(try revision(before: timeMilliseconds), min(floor, meta.revision))
    let start = meta.compactedRevision
    let wanted = max(byTime, try revision(toFit: maximumBytes, sparing: recent))
    guard wanted > start else {
      return ProjectionPruning(removedRows: 0, compactedRevision: start, isComplete: true)
    }
    let end = min(wanted, start + Self.stepRevisions)
    var removed = 0
    let advance = "UPDATE meta SET compacted_revision = \(end)"
    do throws(ProjectionError) {
      try connection.transaction { () throws(ProjectionError) in
        removed = try tables.forget(after: start, through: end)
        try tables.removeForgotten(compacted: end)
        try connection.execute(advance)
      }
    } catch .damaged {
      // What these revisions replaced stays where it is: a block that can't be read holds up
      // nothing, and whoever asks for it is told.
      removed = 0
      tables.closeBlock()
      try connection.execute(advance)
    } catch {
      tables.closeBlock()
      throw error
    }
    meta.compactedRevision = end
    try connection.checkpointIfDue()
    let stillTooLarge = try revision(toFit: maximumBytes, sparing: recent) > end
    return ProjectionPruning(
      removedRows: removed, compactedRevision: end, isComplete: end >= byTime && !stillTooLarge)
  }

  /// The last revision before the first that is not older than `time`.
  private func revision(before time: UInt64?) throws(ProjectionError) -> Revision {
    guard let time else { return 0 }
    let meta = meta
    let source = HistorySource(
      connection: connection, tables: [tables], meta: meta, newestRevision: meta.revision)
    let start = ProjectionSchema.id(meta.compactedRevision + 1)
    guard let first = try source.firstID(since: time) else { return meta.revision }
    var found: Revision?
    try source.forEachEvent(in: max(start, first)...Int64.max) { (_, row) throws(ProjectionError) in
      if row.timeMilliseconds >= time { found = row.revision }
      return found == nil
    }
    return found.map { $0 - 1 } ?? meta.revision
  }

  /// A step forward while the database is too large: of some large values each may be much of it.
  private func revision(
    toFit maximumBytes: Int?, sparing recent: RecentHistory?
  ) throws(ProjectionError) -> Revision {
    guard let maximumBytes else { return 0 }
    let bytes = try byteCount
    guard bytes > maximumBytes else { return 0 }
    let kept = meta.revision - min(meta.revision, meta.compactedRevision)
    let step = meta.compactedRevision + min(kept, max(1, min(kept / 8, Self.stepRevisions)))
    guard let recent, bytes <= recent.maximumBytes else { return step }
    if let spared = recent.afterRevision { return min(step, spared) }
    return min(step, try revision(before: recent.sinceMilliseconds))
  }
}
