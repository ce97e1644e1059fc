/// The decisions of one process in a leader election: its writes, deadlines and pauses.
///
/// Pure. Times are nanoseconds of a local monotonic clock.
struct LeaseCandidate: Sendable {
  enum Step: Sendable, Hashable {
    /// Create or update the Lease, unless it has changed since it was read.
    case write(LeaseRecord)
    /// Stay on standby.
    case wait
    /// End the term, because the Lease has another holder.
    case endTerm
  }

  private static let second: Int64 = 1_000_000_000
  private static let millisecond: Int64 = 1_000_000

  private var election: LeaderElection
  private let renewMilliseconds: Int64
  private let renewDeadline: Int64

  init(
    identity: String, leaseDurationSeconds: Int64, renewMilliseconds: Int64,
    renewDeadlineMilliseconds: Int64
  ) {
    election = LeaderElection(
      identity: identity, leaseDurationNanoseconds: leaseDurationSeconds * Self.second)
    self.renewMilliseconds = renewMilliseconds
    renewDeadline = renewDeadlineMilliseconds * Self.millisecond
  }

  var isLeading: Bool { election.renewedAt != nil }

  /// Decides on the Lease as it was read or last written.
  ///
  /// - Parameter time: The wall-clock time for the record.
  mutating func decide(
    on found: LeaseRecord?, began: Int64, now: Int64, deaths: [String: Int64], time: String
  ) -> Step {
    var record = LeaseRecord(
      holder: election.identity,
      leaseDurationSeconds: election.leaseDurationNanoseconds / Self.second, acquireTime: time,
      renewTime: time)
    switch (election.read(found, now: now, requestedAt: began, deaths: deaths), isLeading) {
    case (.renew(let old), _):
      record.transitions = old.transitions
      record.acquireTime = old.acquireTime
    case (_, true): return .endTerm
    case (.wait, _): return .wait
    case (.create, _): break
    case (.acquire(let old), _):
      record.transitions = old.holder == record.holder ? old.transitions : old.transitions &+ 1
    }
    return .write(record)
  }

  /// Records a successful write of the Lease.
  ///
  /// - Returns: The time before which fenced writes may start, or nil if the term must end.
  mutating func wrote(_ record: LeaseRecord, began: Int64, now: Int64) -> Int64? {
    let isLate = isOverdue(now: now)
    election.wrote(record, began: began)
    return isLate ? nil : began + election.validityNanoseconds
  }

  /// Returns whether the term must end for lack of a renewal.
  func isOverdue(now: Int64) -> Bool {
    election.renewedAt.map { now - $0 > renewDeadline } ?? false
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
  mutating func standBy() { election.lost() }
}
