import HeapModule
import KubernetesCore

/// What a work queue knows, without a clock: times are passed in, in nanoseconds.
///
/// Each key is worked on by one worker at a time, and queued at most once: what is added while
/// it is worked on makes it go around once more. So the queue is bounded by the number of keys.
/// With each key goes its cause: the greatest `QueuedCause` of its events and of its pending retry
/// or timer.
public struct WorkQueueState<Key: Hashable & Sendable>: Sendable {
  public struct Item: Sendable, Hashable {
    public var key: Key
    public var cause: UInt64
    var isFallback: Bool = false
  }

  private struct Entry {
    var cause: QueuedCause
    var isQueued: Bool
    var isProcessing: Bool
    var queuedAt: Int64
    var startedAt: Int64 = 0
  }

  private struct Delayed {
    var deadline: Int64
    var cause: QueuedCause
  }

  /// A heap entry, ordered by time alone.
  private struct Deadline: Comparable {
    var deadline: Int64
    var key: Key

    static func == (left: Self, right: Self) -> Bool { left.deadline == right.deadline }
    static func < (left: Self, right: Self) -> Bool { left.deadline < right.deadline }
  }

  /// Of client-go's controller rate limiter; the maximum is lower, so that recovery is prompt.
  static var backoff: Backoff { Backoff(initialMilliseconds: 5, maximumMilliseconds: 30_000) }
  static var longestDelayMilliseconds: Int64 { 86_400_000 }

  private var entries: [Key: Entry] = [:]
  private var ready: [Key] = []
  private var readyHead = 0
  private var delayed: [Key: Delayed] = [:]
  private var deadlines = Heap<Deadline>()
  private var failures: [Key: Int] = [:]
  private(set) var statistics: WorkQueueStatistics = WorkQueueStatistics()
  /// The time at which `statistics` records the next operations.
  var time: Int64 = 0

  public init() {}

  /// Keys that wait to be taken now.
  public var readyCount: Int { ready.count - readyHead }
  /// The next time at which `advance` makes a key ready.
  public var nextDeadline: Int64? { deadlines.min?.deadline }
  public var isIdle: Bool { entries.isEmpty && delayed.isEmpty }
  /// Whether a key is queued or being processed. Delayed keys do not count.
  var hasWork: Bool { !entries.isEmpty }

  public mutating func add(_ key: Key, cause: UInt64, fallback: UInt64 = 0) {
    add(key, cause: QueuedCause(cause, fallback: fallback))
  }

  mutating func add(_ key: Key, cause: QueuedCause) {
    guard var entry = entries[key] else {
      entries[key] = Entry(cause: cause, isQueued: true, isProcessing: false, queuedAt: time)
      statistics.added()
      ready.append(key)
      return
    }
    entry.cause = max(entry.cause, cause)
    if !entry.isQueued {
      entry.isQueued = true
      entry.queuedAt = time
      statistics.added()
      if !entry.isProcessing { ready.append(key) }
    }
    entries[key] = entry
  }

  /// Cut so that no time which an object names, however far off, is in the past as nanoseconds.
  static func deadline(afterMilliseconds delay: Int64, now: Int64) -> Int64 {
    now &+ min(max(0, delay), longestDelayMilliseconds) * 1_000_000
  }

  /// Adds the key at `deadline`, or earlier if an earlier deadline was set before.
  public mutating func add(_ key: Key, cause: UInt64, at deadline: Int64) {
    add(key, cause: QueuedCause(cause), at: deadline)
  }

  mutating func add(_ key: Key, cause: QueuedCause, at deadline: Int64) {
    statistics.retries += 1
    delay(key, cause: cause, until: deadline)
  }

  /// Like `add(_:cause:at:)`, without counting a retry.
  mutating func delay(_ key: Key, cause: QueuedCause, until deadline: Int64) {
    if var known = delayed[key] {
      known.cause = max(known.cause, cause)
      let isEarlier = deadline < known.deadline
      if isEarlier { known.deadline = deadline }
      delayed[key] = known
      if isEarlier { deadlines.insert(Deadline(deadline: deadline, key: key)) }
    } else {
      delayed[key] = Delayed(deadline: deadline, cause: cause)
      deadlines.insert(Deadline(deadline: deadline, key: key))
    }
  }

  /// Makes the keys ready whose deadline has come.
  public mutating func advance(to now: Int64) {
    while let first = deadlines.min, first.deadline <= now {
      deadlines.removeMin()
      // An earlier deadline has replaced this one, or it has been served.
      guard let known = delayed[first.key], known.deadline == first.deadline else { continue }
      delayed[first.key] = nil
      add(first.key, cause: known.cause)
    }
  }

  /// The next key to work on; `done` must follow.
  public mutating func take() -> Item? {
    guard readyHead < ready.count else { return nil }
    let key = ready[readyHead]
    readyHead += 1
    if readyHead == ready.count || (readyHead > 1024 && readyHead * 2 > ready.count) {
      ready.removeFirst(readyHead)
      readyHead = 0
    }
    guard var entry = entries[key] else { preconditionFailure("a queued key has no entry") }
    precondition(entry.isQueued && !entry.isProcessing)
    let cause = max(entry.cause, delayed[key]?.cause ?? .unknown)
    // This pass does the work of the retry or timer, and passes the cause on if it requeues.
    delayed[key]?.cause = .unknown
    let item = Item(key: key, cause: cause.revision, isFallback: cause.isFallback)
    entry.isQueued = false
    entry.isProcessing = true
    entry.startedAt = time
    statistics.started(queuedAt: entry.queuedAt, now: time)
    entry.cause = .unknown
    entries[key] = entry
    return item
  }

  /// Returns the cause of a taken key, including the events that have queued it again since.
  func cause(of item: Item) -> QueuedCause {
    let taken = QueuedCause(item.isFallback ? 0 : item.cause, fallback: item.cause)
    return max(taken, entries[item.key]?.cause ?? .unknown)
  }

  public mutating func done(_ key: Key) {
    guard var entry = entries[key], entry.isProcessing else { return }
    statistics.finished(startedAt: entry.startedAt, now: time)
    guard entry.isQueued else {
      entries[key] = nil
      return
    }
    entry.isProcessing = false
    entries[key] = entry
    ready.append(key)
  }

  /// Adds the key after a pause that doubles with each failure in a row.
  public mutating func addAfterFailure(_ key: Key, cause: UInt64, now: Int64) {
    addAfterFailure(key, cause: QueuedCause(cause), now: now)
  }

  mutating func addAfterFailure(_ key: Key, cause: QueuedCause, now: Int64) {
    let count = failures[key] ?? 0
    failures[key] = count + 1
    let pause = Self.backoff.milliseconds(afterFailures: count + 1)
    add(key, cause: cause, at: now &+ pause &* 1_000_000)
  }

  /// Ends the key's row of failures.
  public mutating func forgetFailures(_ key: Key) { failures[key] = nil }
}
