import ClusterConfiguration

/// Decides whether a host leaves its cluster for the one that a restore or a recovery made of it.
/// Pure.
struct SuccessorPolicy: Sendable {
  enum Decision: Sendable, Hashable {
    /// The host's own servers may still appear.
    case wait
    /// Moving would give up writes, to whose loss no user has agreed.
    case stay(reason: String)
    case move
  }

  /// The time without a quorum before the host moves, in which servers that start together appear.
  static let moveDelay: Duration = .seconds(5)

  private let cluster: ClusterIdentity
  private let serverID: Int?
  /// The successor beside which the host's own cluster has had a quorum. It must outlast a restart.
  private(set) var rival: ClusterIdentity?
  /// Since when a successor is known and the host's own cluster has had no quorum.
  private var quorumLost: Duration?

  /// - Parameter serverID: Nil for a worker.
  init(cluster: ClusterIdentity, serverID: Int?, rival: ClusterIdentity?) {
    (self.cluster, self.serverID, self.rival) = (cluster, serverID, rival)
  }

  /// Records that no successor is known.
  mutating func forgetSuccessor() { quorumLost = nil }

  /// - Parameters:
  ///   - census: The servers that the host knows.
  ///   - lastWrite: Returns the time of the newest write in the host's replica, in milliseconds since
  ///     1970. It is called only if nothing else keeps the host.
  mutating func decide(
    successor: ClusterIdentity, census: ServerCensus, now: Duration, lastWrite: () -> UInt64?
  ) -> Decision {
    if census.hasQuorum(of: cluster, own: serverID) {
      (quorumLost, rival) = (nil, successor)
      return .stay(reason: "this host's cluster still has a quorum")
    }
    // A worker has no replica to judge by, so after a rivalry it goes where its servers go.
    if rival == successor, serverID == nil, !census.hasQuorum(of: successor, own: nil) {
      return .stay(reason: "this host's cluster has had a quorum since")
    }
    let since = quorumLost ?? now
    quorumLost = since
    guard now - since >= Self.moveDelay else { return .wait }
    if let time = lastWrite(), time > successor.epoch {
      return .stay(reason: "this host's cluster has accepted writes since")
    }
    return .move
  }
}
