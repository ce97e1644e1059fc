import Keyspace
import Synchronization

/// All keys as they were at a revision, read from the history when asked for.
///
/// Calls block on the disk. A failure to read gives what was found until then, and is kept in
/// `failure`, to be looked at after the last read.
public final class HistorySnapshot: KeyspaceReader {
  public let revision: Revision
  private let reader: HistoryReader
  private let failed = Mutex<ProjectionError?>(nil)

  init(reader: HistoryReader, revision: Revision) {
    self.reader = reader
    self.revision = revision
  }

  /// Why a read could not be completed, if one could not.
  public var failure: ProjectionError? { failed.withLock { $0 } }

  public func get(_ key: Key) -> Entry? {
    attempt(nil) { () throws(ProjectionError) in
      try reader.previous(of: key, before: revision + 1).flatMap {
        $0.kind == .put ? $0.entry : nil
      }
    }
  }

  public func range(from start: Key, to end: Key?, limit: Int) -> [Entry] {
    attempt([]) { () throws(ProjectionError) in
      try reader.entries(at: revision, from: start, to: end, limit: limit)
    }
  }

  public func count(from start: Key, to end: Key?) -> Int {
    attempt(0) { () throws(ProjectionError) in
      try reader.count(at: revision, from: start, to: end)
    }
  }

  private func attempt<Result>(
    _ otherwise: Result, _ body: () throws(ProjectionError) -> Result
  ) -> Result {
    do { return try body() } catch {
      failed.withLock { $0 = $0 ?? error }
      return otherwise
    }
  }
}

extension HistoryReader {
  /// The keyspace as it was at `revision`.
  public func snapshot(at revision: Revision) throws(ProjectionError) -> HistorySnapshot {
    let (oldest, newest) = (oldestRevision, newestRevision)
    if revision > newest { throw .future(current: newest) }
    if revision < oldest { throw .compacted(oldest: oldest) }
    return HistorySnapshot(reader: self, revision: revision)
  }

  /// The entries with `prefix` as they were at `revision`, in order.
  public func state(at revision: Revision, prefix: Key) throws(ProjectionError) -> [Entry] {
    _ = try snapshot(at: revision)
    return try entries(at: revision, from: prefix, to: prefix.prefixEnd, limit: 0)
  }

  func entries(
    at revision: Revision, from start: Key, to end: Key?, limit: Int
  ) throws(ProjectionError) -> [Entry] {
    try read { (source) throws(ProjectionError) in
      var places: [(key: Key, revision: Revision)] = []
      let bound = ProjectionSchema.id(revision &+ 1)
      try source.forEachPresent(before: bound, from: start, to: end) { key, id in
        places.append((key, ProjectionSchema.revision(ofID: id)))
        return limit <= 0 || places.count < limit
      }
      return try source.entries(at: places)
    }
  }

  func count(
    at revision: Revision, from start: Key, to end: Key?
  ) throws(ProjectionError) -> Int {
    try read { (source) throws(ProjectionError) in
      var count = 0
      let bound = ProjectionSchema.id(revision &+ 1)
      try source.forEachPresent(before: bound, from: start, to: end) { _, _ in
        count += 1
        return true
      }
      return count
    }
  }
}

extension HistorySource {
  /// What revisions wrote to keys, in the order of the list.
  ///
  /// - Throws: `damaged` where one of them is not there.
  func entries(
    at places: [(key: Key, revision: Revision)]
  ) throws(ProjectionError) -> [Entry] {
    var entries = places.map {
      Entry(key: $0.key, value: [], createRevision: 0, modRevision: 0)
    }
    try find(places) { index, block, row in
      entries[index].value = Array(block.bytes[row.value])
      entries[index].createRevision = row.createRevision
      entries[index].modRevision = row.revision
    }
    if let missing = entries.first(where: { $0.modRevision == 0 }) {
      throw .damaged("the value of \(missing.key) is missing")
    }
    return entries
  }
}
