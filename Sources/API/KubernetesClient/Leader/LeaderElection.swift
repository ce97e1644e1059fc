import JSONDocument

/// What a Lease says about who leads.
public struct LeaseRecord: Sendable, Hashable {
  /// Empty: nobody.
  public var holder: String
  public var leaseDurationSeconds: Int64
  public var acquireTime: String
  public var renewTime: String
  public var transitions: Int64
  public var resourceVersion: String
  /// Whether the holder fences its writes, so that it can be replaced before the Lease expires.
  public var isFenced: Bool = false

  /// Repeats `spec.renewTime` if the holder is fenced. Other holders keep the annotation but change
  /// the time.
  public static let fencedAnnotation: String = "taffrail.dev/fenced-renewal"

  public init(
    holder: String, leaseDurationSeconds: Int64, acquireTime: String = "", renewTime: String = "",
    transitions: Int64 = 0, resourceVersion: String = ""
  ) {
    self.holder = holder
    self.leaseDurationSeconds = leaseDurationSeconds
    self.acquireTime = acquireTime
    self.renewTime = renewTime
    self.transitions = transitions
    self.resourceVersion = resourceVersion
  }

  public init(lease: JSONValue) {
    let spec = lease["spec"]
    self.init(
      holder: spec?["holderIdentity"]?.stringValue ?? "",
      leaseDurationSeconds: spec?["leaseDurationSeconds"]?.intValue ?? 0,
      acquireTime: spec?["acquireTime"]?.stringValue ?? "",
      renewTime: spec?["renewTime"]?.stringValue ?? "",
      transitions: spec?["leaseTransitions"]?.intValue ?? 0,
      resourceVersion: lease.at("metadata", "resourceVersion")?.stringValue ?? "")
    isFenced = lease.at("metadata", "annotations", Self.fencedAnnotation)?.stringValue == renewTime
  }

  public var spec: JSONValue {
    var spec: JSONObject = ["holderIdentity": .string(holder)]
    spec["leaseDurationSeconds"] = .int(leaseDurationSeconds)
    if !acquireTime.isEmpty { spec["acquireTime"] = .string(acquireTime) }
    if !renewTime.isEmpty { spec["renewTime"] = .string(renewTime) }
    spec["leaseTransitions"] = .int(transitions)
    return .object(spec)
  }
}

/// Decides who leads, from what the Lease says and how long ago it last changed. Pure: times are
/// of one local monotonic clock, in nanoseconds, so that the clocks of servers need not agree.
public struct LeaderElection: Sendable {
  public enum Action: Sendable, Hashable {
    /// Write a new Lease.
    case create
    /// Write over the Lease that was read, if it has not changed since.
    case acquire(LeaseRecord)
    case renew(LeaseRecord)
    /// Somebody else leads.
    case wait
  }

  public let identity: String
  public let leaseDurationNanoseconds: Int64
  private var observed: LeaseRecord?
  private var observedAt: Int64 = 0
  /// The end of this process's last successful write.
  private(set) var renewedAt: Int64?
  /// The time from the last read to the expiry of another holder's Lease; nil without one.
  private(set) var untilExpiry: Int64?
  /// The `acquireTime` of the term that this process holds.
  private var heldSince: String?
  /// Whether another process with the same identity has taken the Lease from this one.
  private var hasNamesake: Bool = false
  /// The last attempt to replace a dead holder. It can lose against that holder's last renewal.
  private var deadTerm: (acquireTime: String, triedAt: Int64)?

  /// The time for which a report of a process's death is acted on. A restart takes longer to
  /// acquire the Lease. A slow holder's extra duration is added, since retries are slow too.
  static let deathReportNanoseconds: Int64 = 1_000_000_000

  public init(identity: String, leaseDurationNanoseconds: Int64) {
    precondition(!identity.isEmpty && leaseDurationNanoseconds > 0)
    self.identity = identity
    self.leaseDurationNanoseconds = leaseDurationNanoseconds
  }

  /// The Lease was read (nil: there is none).
  ///
  /// - Parameters:
  ///   - requestedAt: When the read began. A slow read must not count toward the Lease's expiry.
  ///   - deaths: When each process was last reported dead, by identity.
  public mutating func read(
    _ record: LeaseRecord?, now: Int64, requestedAt: Int64? = nil, deaths: [String: Int64] = [:]
  ) -> Action {
    let requestedAt = requestedAt ?? now
    untilExpiry = nil
    guard let record else {
      observed = nil
      return .create
    }
    if observed != record {
      observed = record
      observedAt = now
    }
    if record.holder == identity {
      if record.acquireTime == heldSince { return .renew(record) }
      if heldSince != nil { hasNamesake = true }
      // The Lease is left from before a restart. Namesakes would take it from each other forever.
      if !hasNamesake { return .acquire(record) }
    }
    if record.holder.isEmpty { return .acquire(record) }
    // The holder's own duration counts, since that is how long it believes to lead.
    let (held, overflow) = record.leaseDurationSeconds.multipliedReportingOverflow(
      by: 1_000_000_000)
    let duration = overflow || held <= 0 ? leaseDurationNanoseconds : held
    let retried = deadTerm.flatMap { $0.acquireTime == record.acquireTime ? $0.triedAt : nil }
    if record.isFenced, let died = deaths[record.holder],
      requestedAt &- max(died, retried ?? died) &- Self.deathReportNanoseconds
        < max(0, duration - leaseDurationNanoseconds)
    {
      deadTerm = (record.acquireTime, now)
      return .acquire(record)
    }
    if requestedAt &- observedAt >= duration { return .acquire(record) }
    untilExpiry = duration - max(0, now &- observedAt)
    return .wait
  }

  /// Records a write that acquired or renewed the Lease.
  public mutating func wrote(_ record: LeaseRecord, now: Int64) {
    observed = record
    observedAt = now
    renewedAt = now
    heldSince = record.acquireTime
  }

  /// Somebody else was first, or leads.
  public mutating func lost() {
    renewedAt = nil
    heldSince = nil
  }
}
