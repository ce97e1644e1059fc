import AdaptiveTimeout

/// Timeouts that follow the measured disks and links.
///
/// Only liveness depends on them. The lease and its promises keep the configured `electionTicks`.
extension RaftNode {
  // MARK: Inputs

  /// Reports that the oldest batches with `RaftActions.needsSync` are durable.
  ///
  /// - Parameter recentTicks: The recent duration of a sync.
  public mutating func synced(batches: Int, recentTicks: Int) {
    syncs.complete(batches: batches)
    syncs.recentTicks = recentTicks
  }

  /// Sets the measurements of a member; nil if there are no current ones.
  public mutating func setSpeed(_ speed: PeerSpeed?, of peer: ReplicaID) {
    speeds[peer] = position(of: peer) == nil ? nil : speed
  }

  /// Reports that a large message or a snapshot is arriving, which shows that its sender is alive.
  public mutating func bytesArrived(from peer: ReplicaID) {
    if role == .leader, let position = position(of: peer) {
      progress[position].recentlyActive = true
    } else if role == .follower, leader == peer {
      electionElapsed = 0
      // The leader's heartbeats may be behind those bytes. Every log matches at index 0, so this
      // shows life, and unlike a heartbeat response it makes the leader resend nothing.
      send(.appendResponse(rejected: false, index: 0, hintIndex: 0, hintTerm: 0), to: peer)
    } else {
      return
    }
    noteArrival(from: peer, term: term)
  }

  mutating func noteArrival(from peer: ReplicaID, term: Term) {
    liveness[peer]?.arrived(at: ticks, term: term, roundTrip: speeds[peer]?.roundTrip ?? 0)
  }

  mutating func tickTiming() {
    ticks += 1
    syncs.tick()
    if ticks.isMultiple(of: 5 * configuration.electionTicks) {
      for peer in peers { liveness[peer]?.decay() }
    }
    if ticks.isMultiple(of: 30 * configuration.electionTicks) { handover.patience.observe(0) }
  }

  /// Keeps the measurements of the current members, and drops the others.
  mutating func adoptPeerTiming() {
    speeds = speeds.filter { peers.contains($0.key) }
    liveness = Dictionary(
      uniqueKeysWithValues: peers.filter { $0 != id }.map {
        ($0, liveness[$0] ?? PeerLiveness(timeout: configuration.adaptiveElectionTimeout))
      })
  }

  // MARK: Estimates

  /// The age of this replica's sync in flight; 0 without one.
  public var pendingSyncTicks: Int { syncs.pendingTicks }

  /// The time in which a quorum would have synced a message of this replica and responded; nil
  /// while no quorum is measured.
  public var quorumTicks: Int? {
    let ticks = quorumMinimum { responseTicks(at: $0) }
    return ticks == .max ? nil : ticks
  }

  /// Whether only votes are outstanding whose voters are much slower than a quorum, or not measured.
  var haveFastVotersResponded: Bool {
    guard let quorumTicks else { return false }
    return (incoming + outgoing).allSatisfy {
      votes[$0] != nil || isMuchSlower(responseTicks(at: $0), than: quorumTicks)
    }
  }

  /// The time in which a voter would have synced a message and responded; `.max` if not measured.
  private func responseTicks(at position: Int) -> Int {
    position == own ? syncs.ticks : speeds[peers[position]].map { $0.roundTrip + $0.sync } ?? .max
  }

  /// The time that this replica would need for a write as the leader, which also waits for its own
  /// disk; nil while no quorum is measured.
  public var commitTicks: Int? { quorumTicks.map { max($0, syncs.ticks) } }

  /// The time for the votes of a quorum, each of which may wait for an earlier sync.
  var votingTicks: Int { 2 * (quorumTicks ?? 0) }

  /// The ticks without a message after which a peer counts as silent.
  func silenceTicks(of peer: ReplicaID) -> Int {
    (liveness[peer]?.timeout.value ?? configuration.electionTicks) + (speeds[peer]?.roundTrip ?? 0)
  }

  /// The ticks that a replica waits beyond its drawn election timeout.
  var extraElectionTicks: Int {
    guard role != .preCandidate else { return 0 }
    let timeout =
      if leader != 0 {
        silenceTicks(of: leader)
      } else if ballots != nil {
        electionBackoff.value + votingTicks
      } else {
        configuration.electionTicks
      }
    // By then a faster voter has timed out, whatever it drew.
    let deferral = hasFasterCandidate ? 2 * configuration.electionTicks : 0
    return timeout - configuration.electionTicks + deferral
  }

  /// The lowest number that a quorum of the voters, and of the outgoing ones, does not exceed.
  private func quorumMinimum(_ value: (Int) -> Int) -> Int {
    Int.max - Int(quorumValue { UInt64(Int.max - value($0)) })
  }
}

extension RaftConfiguration {
  /// The election timeout in ticks, which slowness can stretch up to 16 times.
  var adaptiveElectionTimeout: AdaptiveTimeout {
    AdaptiveTimeout(minimum: electionTicks, maximum: 16 * electionTicks)
  }
}
