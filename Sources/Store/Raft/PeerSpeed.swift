/// Measurements of a peer, in ticks. They tune timeouts and the choice of a leader, and no safety
/// rule reads them.
public struct PeerSpeed: Sendable, Hashable {
  public var roundTrip: Int
  /// The recent duration of the peer's syncs.
  public var sync: Int
  /// The time that the peer would need for a write as the leader; nil if it should not lead.
  public var commit: Int?

  public init(roundTrip: Int, sync: Int, commit: Int?) {
    self.roundTrip = roundTrip
    self.sync = sync
    self.commit = commit
  }
}
