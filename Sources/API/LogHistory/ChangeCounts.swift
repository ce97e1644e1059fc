import Keyspace

/// Numbers and sizes of changes, in total and by user, resource, verb and time.
public struct ChangeCounts: Sendable, Hashable {
  public struct Count: Sendable, Hashable {
    public var events: Int = 0
    /// Stored keys and values.
    public var bytes: Int = 0
    public var lastRevision: Revision = 0

    mutating func add(_ other: Count) {
      events += other.events
      bytes += other.bytes
      lastRevision = max(lastRevision, other.lastRevision)
    }
  }

  public var total: Count = Count()
  public var users: [String: Count] = [:]
  public var resources: [String: Count] = [:]
  public var verbs: [String: Count] = [:]
  /// By the start of the bucket, in milliseconds since 1970. Empty buckets are left out.
  public var buckets: [UInt64: Count] = [:]
  /// The earliest and the latest time of a counted change.
  public var times: ClosedRange<UInt64>?
  /// As in `ChangePage`.
  public var through: Revision = 0
  public var next: Revision?

  /// The number of rows in the tables.
  var rows: Int { users.count + resources.count + verbs.count + buckets.count }

  mutating func add(_ event: LoggedEvent, bucketMilliseconds width: UInt64) {
    let count = Count(
      events: 1, bytes: event.key.bytes.count + event.storedBytes, lastRevision: event.revision)
    let time = event.timeMilliseconds
    total.add(count)
    users[event.evidence == nil ? event.provenance.user : event.who, default: Count()].add(count)
    resources[event.key.resourceName, default: Count()].add(count)
    verbs[event.provenance.verb, default: Count()].add(count)
    if width > 0 { buckets[time - time % width, default: Count()].add(count) }
    include(time...time)
  }

  /// Adds the counts of the following page.
  mutating func append(_ page: ChangeCounts) {
    total.add(page.total)
    for (name, count) in page.users { users[name, default: Count()].add(count) }
    for (name, count) in page.resources { resources[name, default: Count()].add(count) }
    for (name, count) in page.verbs { verbs[name, default: Count()].add(count) }
    for (start, count) in page.buckets { buckets[start, default: Count()].add(count) }
    if let times = page.times { include(times) }
    next = page.next
  }

  private mutating func include(_ other: ClosedRange<UInt64>) {
    let old = times ?? other
    times = min(old.lowerBound, other.lowerBound)...max(old.upperBound, other.upperBound)
  }
}
