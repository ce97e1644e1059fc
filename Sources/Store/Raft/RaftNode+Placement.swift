import AdaptiveTimeout

/// A leader's record of how long it has been the slow one.
struct Handover: Sendable {
  /// The ticks in which writes waited for this leader, while a faster successor was there.
  var lostTicks: Int = 0
  /// The lost ticks after which it transfers leadership. Transfers lengthen it against flapping.
  var patience: AdaptiveTimeout

  init(electionTicks: Int) {
    patience = AdaptiveTimeout(minimum: 2 * electionTicks, maximum: 100 * electionTicks)
  }
}

/// Placement of the leadership: it moves from a slow replica to a much faster one, and otherwise
/// stays.
extension RaftNode {
  /// Links must be slow this many times longer than a disk, because traffic also inflates them.
  static let linkPatienceFactor: Int = 5

  /// Times below this one are all equally good.
  private var noticeableTicks: Int { max(2, configuration.electionTicks / 3) }

  func isMuchSlower(_ ticks: Int, than other: Int) -> Bool {
    ticks >= noticeableTicks && ticks >= 4 * other
  }

  /// Whether a voter other than the leader would be a much faster leader than this replica.
  var hasFasterCandidate: Bool {
    let ownTicks = commitTicks ?? syncs.ticks
    return otherVoters.contains { peer in
      peer != leader && speeds[peer]?.commit.map { isMuchSlower(ownTicks, than: $0) } == true
    }
  }

  /// The responsive voter that should lead next: the fastest, then the one with the most of the
  /// log. Nil unless this replica leads.
  public var bestSuccessor: ReplicaID? {
    func rank(_ position: Int) -> (Int, LogIndex, ReplicaID) {
      let ticks = speeds[peers[position]].map { $0.commit ?? .max } ?? 0
      return (max(ticks, noticeableTicks), .max - progress[position].match, peers[position])
    }
    return successors.min { rank($0) < rank($1) }.map { peers[$0] }
  }

  private var successors: [Int] {
    guard role == .leader else { return [] }
    return incoming.filter { $0 != own && (progress[$0].recentlyActive || progress[$0].wasActive) }
  }

  /// Transfers leadership once writes have waited long enough for this leader's disk or links.
  mutating func tickHandover() {
    let ownTicks = commitTicks ?? syncs.ticks
    guard transferee == 0, ownTicks >= noticeableTicks, let successor = fastestSuccessor,
      isMuchSlower(ownTicks, than: successor.ticks)
    else {
      handover.lostTicks = 0
      return
    }
    let isDiskSlow = isMuchSlower(syncs.ticks, than: successor.ticks)
    guard isDiskSlow || !isSendingBulk else {
      handover.lostTicks = 0
      return
    }
    if min(log.persisted, log.committed) < log.lastIndex { handover.lostTicks += 1 }
    guard handover.lostTicks >= patienceTicks(isDiskSlow: isDiskSlow) else { return }
    handover.lostTicks = 0
    handover.patience.expire()
    transferLeadership(to: successor.id)
  }

  private func patienceTicks(isDiskSlow: Bool) -> Int {
    guard isDiskSlow else { return Self.linkPatienceFactor * handover.patience.value }
    // With a full backlog no replica's writes go on, which is worse than flapping.
    return isBacklogFull ? handover.patience.minimum : handover.patience.value
  }

  private var fastestSuccessor: (id: ReplicaID, ticks: Int)? {
    successors.compactMap { position -> (id: ReplicaID, ticks: Int)? in
      guard progress[position].state == .replicate else { return nil }
      if let speed = speeds[peers[position]] { return speed.commit.map { (peers[position], $0) } }
      // A 0.6.0 peer reports nothing, but can show that it commits ahead of this leader's disk.
      let isAhead = min(log.committed, progress[position].match) > log.persisted
      return isAhead ? (peers[position], 0) : nil
    }
    .min { $0.ticks < $1.ticks }
  }

  /// Whether this leader's own traffic may fill its links, as it would those of a successor.
  private var isSendingBulk: Bool {
    progress.contains {
      $0.wasActive
        && ($0.state == .snapshot || $0.inFlightBytes > configuration.maximumAppendBytes)
    }
  }
}
