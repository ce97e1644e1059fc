import Logging
import Raft

/// What others are told of the replica.
extension CoreRunner {
  func noticeLeadership() {
    let status = read { (role: $0.raft.role, term: $0.raft.term, leader: $0.raft.leader) }
    guard status != lastSeen else { return }
    if status.role == .candidate, lastSeen.role != .candidate || lastSeen.term != status.term {
      figures.elections += 1
    }
    if status.leader != 0, status.leader != lastSeen.leader || status.term != lastSeen.term {
      figures.leaderChanges += 1
    }
    if status.role == .leader, lastSeen.role != .candidate { figures.elections += 1 }
    lastSeen = status
    logger.info(
      "leadership",
      metadata: [
        "role": "\(status.role.rawValue)", "term": "\(status.term)", "leader": "\(status.leader)",
      ])
  }

  /// The log has another membership.
  func adopt(_ membership: Membership) {
    logger.info(
      "members",
      metadata: [
        "voters": "\(membership.voters)", "outgoing": "\(membership.outgoing)",
        "learners": "\(membership.learners)",
      ])
    surroundings.transport?.follow(membership)
    // A joint membership may yet be lost with its leader; what follows it can't be.
    if !membership.isJoint, membership.leaving.contains(configuration.id) {
      configuration.onLeaving?()
    }
  }

  func status() -> ReplicaStatus {
    let raft = core.raft.status
    let membership = core.raft.membership
    let connected = surroundings.transport?.connectedPeers ?? []
    let states = Dictionary(
      (surroundings.transport?.snapshots.outgoing ?? []).map { ($0.peer, $0) },
      uniquingKeysWith: { first, _ in first })
    let known = Dictionary(raft.peers.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
    return ReplicaStatus(
      id: configuration.id, clusterID: configuration.clusterID, role: raft.role, term: raft.term,
      leader: raft.leader, commit: raft.commit, applied: core.applied, lastIndex: raft.lastIndex,
      revision: core.keyspace.revision, logBytes: surroundings.statistics.logBytes,
      stateHash: core.keyspace.stateHash, keyCount: core.keyspace.count,
      stateBytes: core.keyspace.bytes, checkpoint: surroundings.statistics.checkpoint,
      diskIsFull: core.refusesProposals, membership: membership,
      damage: surroundings.scrubber.problems,
      peers: membership.servers.filter { $0.id != configuration.id }.map { peer in
        let match = known[peer.id]?.match ?? 0
        let state = states[peer.id]
        let measured = core.probes.measurements[peer.id]
        return .init(
          id: peer.id, connected: connected.contains(peer.id), match: match,
          lag: raft.role == .leader && raft.lastIndex > match ? raft.lastIndex - match : 0,
          snapshot: state,
          isResponsive: raft.role == .leader && known[peer.id]?.recentlyActive == true,
          roundTripMilliseconds: measured?.roundTrip.map(Int.init),
          syncMilliseconds: measured.map { Int($0.report.sync) })
      }, syncMilliseconds: core.syncMilliseconds)
  }
}
