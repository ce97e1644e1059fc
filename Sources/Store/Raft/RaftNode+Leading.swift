/// A leader's clock: heartbeats, check-quorum, transfers.
extension RaftNode {
  mutating func tickLeader() {
    heartbeatElapsed += 1
    electionElapsed += 1
    if electionElapsed >= configuration.electionTicks {
      electionElapsed = 0
      guard checkQuorum() else { return becomeFollower(term: term, leader: 0) }
    }
    if transferee != 0 { tickTransfer() }
    tickHandover()
    if heartbeatElapsed >= configuration.heartbeatTicks {
      heartbeatElapsed = 0
      sendHeartbeats()
    }
  }

  /// A leader that no majority answers can't commit and must not go on as if it could
  /// (dissertation §6.2).
  private mutating func checkQuorum() -> Bool {
    let period = configuration.electionTicks
    for position in peers.indices {
      let silent = progress[position].recentlyActive ? 0 : progress[position].silentPeriods + 1
      progress[position].silentPeriods = silent
      progress[position].wasActive = silent * period + period / 2 <= silenceTicks(of: peers[position])
      progress[position].recentlyActive = false
    }
    return hasQuorum { $0 == own || progress[$0].wasActive }
  }

  private mutating func tickTransfer() {
    transferElapsed += 1
    // The successor syncs the rest of the log and then its vote, each perhaps after another sync.
    let needed = speeds[transferee].map { 2 * $0.roundTrip + 3 * $0.sync } ?? 0
    if transferElapsed >= configuration.electionTicks + needed {
      transferee = 0
    } else if let position = position(of: transferee), progress[position].match == log.lastIndex {
      send(.timeoutNow, to: transferee)
    }
  }

  mutating func sendHeartbeats() {
    beginLeaseRound()
    let newestRound = configuration.lease == nil ? reads.rounds.last?.id ?? 0 : reads.lastRound
    for position in peers.indices where position != own {
      send(
        .heartbeat(
          commit: min(progress[position].match, log.committed), readContext: marked(newestRound)),
        to: peers[position])
    }
  }

  mutating func advanceCommit() {
    guard role == .leader else { return }
    // Without `self` in the closure, which would be copied for it.
    let (own, persisted, progress) = (own, log.persisted, progress)
    let index = quorumValue { $0 == own ? persisted : progress[$0].match }
    // Entries of earlier terms are never committed by counting: they could still be overwritten
    // (Raft §5.4.2, figure 8).
    guard index > log.committed,
      log.term(at: index) == term || configuration.mutations.contains(.commitsEarlierTerms)
    else { return }
    log.commit(to: index)
  }
}
