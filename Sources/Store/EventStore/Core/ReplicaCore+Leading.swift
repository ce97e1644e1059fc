import Raft

/// Who shall lead in this replica's place.
extension ReplicaCore {
  /// The disk has filled up, or has space again.
  public mutating func setRefusesProposals(_ refuses: Bool) {
    guard refuses != refusesProposals else { return }
    refusesProposals = refuses
    nextRelief = now
    relieve()
  }

  /// Ticks between attempts to hand over for want of space: the others may have none either.
  private static let reliefTicks = 6_000

  /// A leader with a full disk hands over, also one that was full when it was elected.
  mutating func relieve() {
    guard refusesProposals, now >= nextRelief, let successor = raft.bestSuccessor else { return }
    nextRelief = now + Self.reliefTicks
    raft.transferLeadership(to: successor)
  }

  public mutating func transferLeadership(to peer: ReplicaID? = nil) {
    guard let target = peer ?? raft.bestSuccessor else { return }
    raft.transferLeadership(to: target)
  }
}
