import Keyspace

/// Counts over all of the kept history.
public struct HistoryStatistics: Sendable, Hashable {
  public struct Count: Sendable, Hashable {
    /// A user, a kind (`pods`, `deployments.apps`) or a verb.
    public var name: String
    public var events: Int
    /// Of keys and values.
    public var bytes: Int
  }

  public var events = 0
  public var bytes = 0
  public var firstRevision: Revision?
  public var lastRevision: Revision?
  /// Milliseconds since 1970.
  public var firstTimeMilliseconds: UInt64?
  public var lastTimeMilliseconds: UInt64?
  /// Each with the most events first.
  public var users: [Count] = []
  public var kinds: [Count] = []
  public var verbs: [Count] = []
}

extension HistoryReader {
  /// Reads all of the history to count it.
  public func statistics() throws(ProjectionError) -> HistoryStatistics {
    try read { (source) throws(ProjectionError) in
      var found = HistoryStatistics()
      let kept = try source.keptIDs()
      var (users, kinds, verbs) = (Counts(), Counts(), Counts())
      try source.forEachEvent(in: 0...Int64.max) { (block, row) throws(ProjectionError) in
        guard source.isKept(row.id, kept) else { return true }
        let bytes = row.key.count + row.value.count
        found.events += 1
        found.bytes += bytes
        found.firstRevision = found.firstRevision ?? row.revision
        found.lastRevision = row.revision
        let time = row.timeMilliseconds
        found.firstTimeMilliseconds = min(found.firstTimeMilliseconds ?? time, time)
        found.lastTimeMilliseconds = max(found.lastTimeMilliseconds ?? time, time)
        users.add(block.writers[row.writer].user, bytes)
        verbs.add(block.writers[row.writer].verb, bytes)
        // The key's part before the first slash.
        let key = block.bytes[row.key]
        let end = key.firstIndex(of: UInt8(ascii: "/")) ?? key.startIndex
        kinds.add(String(decoding: key[..<end], as: UTF8.self), bytes)
        return true
      }
      (found.users, found.kinds, found.verbs) = (users.sorted, kinds.sorted, verbs.sorted)
      return found
    }
  }

  private struct Counts {
    private var counts: [String: HistoryStatistics.Count] = [:]

    mutating func add(_ name: String, _ bytes: Int) {
      counts[name, default: HistoryStatistics.Count(name: name, events: 0, bytes: 0)].add(bytes)
    }

    var sorted: [HistoryStatistics.Count] {
      counts.values.sorted { ($1.events, $0.name) < ($0.events, $1.name) }
    }
  }
}

extension HistoryStatistics.Count {
  fileprivate mutating func add(_ bytes: Int) {
    events += 1
    self.bytes += bytes
  }
}
