/// Keys that were queued on standby, most recently added first. Pure.
///
/// The work that a failed leader left unfinished is the most recent, so it resumes first whatever
/// the size of the cluster. Operations take amortized constant time.
struct Backlog<Key: Hashable & Sendable>: Sendable {
  private struct Entry {
    var cause: QueuedCause
    /// The key's current index in `order`.
    var position: Int
  }

  private var entries: [Key: Entry] = [:]
  /// Oldest first, with outdated positions; at most about twice as long as `entries`.
  private var order: [Key] = []

  var count: Int { entries.count }

  mutating func add(_ key: Key, cause: QueuedCause) {
    let known = entries[key]?.cause ?? .unknown
    entries[key] = Entry(cause: max(known, cause), position: order.count)
    order.append(key)
    if order.count > 2 * entries.count + 64 { compact() }
  }

  /// Removes a key and returns its cause, or nil if it was absent.
  mutating func remove(_ key: Key) -> QueuedCause? { entries.removeValue(forKey: key)?.cause }

  mutating func popNewest() -> (key: Key, cause: QueuedCause)? {
    while let key = order.popLast() {
      if let cause = remove(key) { return (key, cause) }
    }
    return nil
  }

  private mutating func compact() {
    var kept: [Key] = []
    kept.reserveCapacity(entries.count)
    for (position, key) in order.enumerated() where entries[key]?.position == position {
      entries[key]?.position = kept.count
      kept.append(key)
    }
    order = kept
  }
}

/// Configures the work queues that a component creates before it leads.
public enum StandbyQueues {
  @TaskLocal static var isEnabled: Bool = false

  /// The interval at which a queue releases keys from its backlog.
  static let releaseInterval: Duration = .milliseconds(10)

  /// Runs `body`. Each `WorkQueue` that it creates collects keys in a backlog until a worker first
  /// asks for one. From then on new keys go first, and the backlog is released in small batches.
  public static func creating<Result>(_ body: () -> Result) -> Result {
    $isEnabled.withValue(true, operation: body)
  }

  /// Returns how many keys a queue releases in a round, counted from 0.
  ///
  /// The first rounds are small to leave the CPU to new work. A queue whose workers are behind
  /// releases one key, so that its backlog still ends.
  static func batchSize(round: Int, readyCount: Int) -> Int {
    readyCount > 0 ? 1 : 4 << min(round / 5, 6)
  }
}
