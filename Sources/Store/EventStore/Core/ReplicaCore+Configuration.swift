import Raft

extension ReplicaCore {
  public struct Configuration: Sendable {
    public var raft: RaftConfiguration
    /// Ticks after which an unanswered proposal or barrier fails as unavailable, at least; see
    /// `ReplicaCore.requestTimeoutTicks`.
    public var deadlineTicks: Int
    /// Ticks after which an unanswered proposal is sent again to the same leader, at least:
    /// its message may have been lost.
    public var resendTicks: Int
    /// The lowest rate of a link, below which a large proposal is sent again while still in flight.
    public var slowestBytesPerTick: Int = 1 << 10
    /// The length of a tick on `ReplicaCore.clockMilliseconds`.
    public var tickMilliseconds: Int = 10
    /// Unanswered proposals and barriers beyond this number are refused.
    public var maximumPending: Int
    /// Encoded bytes of unanswered proposals beyond which more are refused.
    public var maximumPendingBytes: Int
    /// Whether a leader has the replicas compare their states, see `StateComparison`.
    public var comparesStates = true
    /// Seeds the request ids given to transactions that have none. Must differ between two lives
    /// of a replica, or else ids repeat.
    public var seed: UInt64
    /// A leader whose log tells of no membership appends the one it began with, so that a change
    /// of the configuration never changes the voters of a group that exists.
    public var recordsMembership: Bool

    public init(
      raft: RaftConfiguration, deadlineTicks: Int = 500, resendTicks: Int = 50,
      maximumPending: Int = 20_000, maximumPendingBytes: Int = 128 << 20, seed: UInt64,
      recordsMembership: Bool = false
    ) {
      self.raft = raft
      self.deadlineTicks = deadlineTicks
      self.resendTicks = resendTicks
      self.maximumPending = maximumPending
      self.maximumPendingBytes = maximumPendingBytes
      self.seed = seed
      self.recordsMembership = recordsMembership
    }
  }
}
