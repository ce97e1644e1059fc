extension RaftNode {
  /// Up to here entries are known to be committed.
  public var commit: LogIndex { log.committed }

  /// Whether the group has another member.
  public var hasPeers: Bool { peers.count > 1 }

  /// The entries that are in this replica's log and not applied yet.
  public var unappliedEntries: [LogEntry] { log.entries(from: log.applied + 1, maximumBytes: .max) }

  /// Bytes of the entries that are on their way to a follower and not acknowledged; 0 where this
  /// replica does not lead.
  public func bytesInFlight(to peer: ReplicaID) -> Int {
    guard role == .leader, let position = position(of: peer) else { return 0 }
    return progress[position].inFlightBytes
  }
}
