import MetricFamilies
import Synchronization

/// client-go's `leader_election_master_status` for one Lease.
public final class LeaderMetrics: Sendable {
  private let lease: String
  private let term: Mutex<LeaderTerm?> = Mutex(nil)

  public init(lease: String) { self.lease = lease }

  /// Reports `term` in place of the previous one.
  public func follow(_ term: LeaderTerm) { self.term.withLock { $0 = term } }

  public var family: MetricFamily {
    var family = MetricFamily(
      "leader_election_master_status", .gauge, "1 if this server holds the Lease, 0 on standby.")
    var isLeading = false
    if case .leading(_, let validUntil)? = term.withLock({ $0 })?.phase {
      isLeading = MonotonicClock.nowNanoseconds < validUntil
    }
    family.add(isLeading ? 1 : 0, ["name": lease])
    return family
  }
}
