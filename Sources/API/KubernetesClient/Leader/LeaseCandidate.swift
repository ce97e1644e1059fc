import AdaptiveTimeout

/// The decisions of one process in a leader election: its writes, deadlines and pauses.
///
/// The deadlines follow the measured duration of the store's requests. Only liveness depends on
/// them, because the holder's writes are fenced. Pure; times are nanoseconds of a monotonic clock.
struct LeaseCandidate: Sendable {
  enum Step: Sendable, Hashable {
    /// Create or update the Lease, unless it has changed since it was read.
    case write(LeaseRecord)
    /// Stay on standby.
    case wait
    /// Stay on standby, time a write to another object, and call `probed`.
    case probe
    /// End the term, because the Lease has another holder.
    case endTerm
  }

  private static let second: Int64 = 1_000_000_000
  private static let millisecond: Int64 = 1_000_000
  /// The cap of `validity`. A server whose writes take longer cannot work as the holder.
  private static let longestValidityMilliseconds: Int = 30_000
  /// The number of consecutive fast requests after which the slowness counts as over.
  private static let recoveryRequests: Int = 3

  private var election: LeaderElection
  private var preemption: LeasePreemption = LeasePreemption()
  /// The milliseconds for which a renewal lets writes start: two thirds of the Lease's duration.
  private var validity: AdaptiveTimeout
  private var fastRequests: Int = 0
  private let renewMilliseconds: Int64
  private let renewDeadlineMilliseconds: Int64
  /// The start of the pending write or probe.
  private var decidedAt: Int64 = 0
  /// The time of the last measured response of the store.
  private var respondedAt: Int64?
  /// The end of the last gap: a time without a response that exceeded the renew deadline.
  private(set) var gapEndedAt: Int64?
  /// Whether the term ended only to restart the component, so that the Lease is not released.
  private(set) var keepsLease: Bool = false
  /// The reason for which this process gave up the Lease, until it or another one leads.
  private(set) var failure: String?

  init(
    identity: String, leaseDurationSeconds: Int64, renewMilliseconds: Int64,
    renewDeadlineMilliseconds: Int64
  ) {
    election = LeaderElection(
      identity: identity, leaseDurationNanoseconds: leaseDurationSeconds * Self.second)
    let shortest = Int(leaseDurationSeconds * 2_000 / 3)
    validity = AdaptiveTimeout(
      minimum: shortest, maximum: max(shortest, Self.longestValidityMilliseconds))
    self.renewMilliseconds = renewMilliseconds
    self.renewDeadlineMilliseconds = renewDeadlineMilliseconds
  }

  private var isLeading: Bool { election.renewedAt != nil }

  private var renewDeadline: Int64 {
    max(renewDeadlineMilliseconds, Int64(validity.value)) * Self.millisecond
  }

  /// Decides on the Lease as it was read or, by its holder, last written.
  ///
  /// - Parameters:
  ///   - began: The start of the read.
  ///   - time: The wall-clock time for the record.
  mutating func decide(
    on found: LeaseRecord?, began: Int64, now: Int64, deaths: [String: Int64], time: String
  ) -> Step {
    if !isLeading { measure(from: began, to: now) }
    decidedAt = now
    var record = LeaseRecord(
      holder: election.identity, leaseDurationSeconds: Self.seconds(forValidity: validity.value),
      acquireTime: time, renewTime: time)
    switch (election.read(found, now: now, requestedAt: began, deaths: deaths), isLeading) {
    case (.renew(let old), _):
      record.transitions = old.transitions
      record.acquireTime = old.acquireTime
    case (_, true): return .endTerm
    case (.create, _): break
    case (.acquire(let old), _):
      record.transitions = old.holder == record.holder ? old.transitions : old.transitions &+ 1
      // A standby has timed only reads, which can be fast while writes are slow.
      let inherited = min(old.leaseDurationSeconds, Self.seconds(forValidity: validity.maximum))
      record.leaseDurationSeconds = max(record.leaseDurationSeconds, inherited)
    case (.wait, _):
      failure = nil
      guard let found else { return .wait }
      let shortest = Self.seconds(forValidity: validity.minimum)
      switch preemption.read(found, shortestSeconds: shortest, now: now) {
      case .wait: return .wait
      case .probe: return .probe
      case .preempt: record.transitions = found.transitions &+ 1
      }
    }
    return .write(record)
  }

  /// Records a successful write of the Lease, however late.
  ///
  /// - Returns: The time before which fenced writes may start, or nil if the term must end. After a
  ///   gap it ends, so that the next term restarts every timer of the component.
  mutating func wrote(_ record: LeaseRecord, now: Int64) -> Int64? {
    let followsGap = isOverdue(now: now)
    if !isLeading { preemption.acquired(now: now) }
    measure(from: decidedAt, to: now)
    election.wrote(record, now: now)
    guard (now - decidedAt) / Self.millisecond <= validity.maximum else {
      failure = "a write of the Lease took \((now - decidedAt) / Self.second) s"
      return nil
    }
    failure = nil
    keepsLease = followsGap
    // Admission can change the record.
    let seconds = min(record.leaseDurationSeconds, Self.seconds(forValidity: validity.maximum))
    return followsGap ? nil : now + max(0, seconds) * Self.second / 3 * 2
  }

  /// Records the end of a probe.
  mutating func probed(hasSucceeded: Bool, now: Int64) {
    preemption.probed(milliseconds: hasSucceeded ? (now - decidedAt) / Self.millisecond : nil)
    if hasSucceeded { measure(from: decidedAt, to: now) }
  }

  /// Returns whether the term must end for lack of a renewal, and records that as the failure.
  mutating func givesUp(now: Int64) -> Bool {
    guard let renewedAt = election.renewedAt, isOverdue(now: now) else { return false }
    failure = "the Lease could not be renewed for \((now - renewedAt) / Self.second) s"
    return true
  }

  /// Returns the milliseconds between the round that began at `began` and the next one.
  ///
  /// - Parameter untilTick: The milliseconds until the next regular round.
  func pause(began: Int64, now: Int64, untilTick: Int64) -> Int64 {
    let untilExpiry = (election.untilExpiry ?? .max) / Self.millisecond + 1
    let due = (now - began) / Self.millisecond < renewMilliseconds ? untilTick + 1 : 0
    return max(min(due, untilExpiry), renewMilliseconds / 20)
  }

  /// Returns the record that releases the Lease, or nil if it has another holder.
  mutating func release(_ found: LeaseRecord?, now: Int64) -> LeaseRecord? {
    guard case .renew(var record) = election.read(found, now: now) else { return nil }
    record.holder = ""
    record.leaseDurationSeconds = 1
    return record
  }

  /// Returns to standby after a term.
  mutating func standBy() {
    election.lost()
    keepsLease = false
  }

  private func isOverdue(now: Int64) -> Bool {
    election.renewedAt.map { now - $0 > renewDeadline } ?? false
  }

  private mutating func measure(from began: Int64, to now: Int64) {
    if let respondedAt, now - respondedAt > renewDeadline { gapEndedAt = now }
    respondedAt = now
    let duration = Int((now - began) / Self.millisecond)
    validity.observe(duration)
    fastRequests = 2 * duration <= validity.minimum ? fastRequests + 1 : 0
    if fastRequests >= Self.recoveryRequests { validity.reset() }
  }

  /// Returns the duration of a Lease, to the nearest second.
  private static func seconds(forValidity milliseconds: Int) -> Int64 {
    Int64((milliseconds * 3 / 2 + 500) / 1_000)
  }
}
