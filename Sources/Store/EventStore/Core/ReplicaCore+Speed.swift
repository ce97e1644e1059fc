import AdaptiveTimeout
import Raft

/// Measurement of this replica's disk and links, and the request timeouts that follow it.
extension ReplicaCore {
  /// The factor by which slowness can stretch `Configuration.deadlineTicks`.
  private static let maximumStretch: Int = 6

  // MARK: Inputs

  /// Reports that one sync of that duration made the oldest batches with `Persist.needsSync` durable.
  public mutating func synced(batches: Int, milliseconds: Int) {
    syncTimeout.observe(milliseconds)
    raft.synced(
      batches: batches, recentTicks: recentSyncMilliseconds / configuration.tickMilliseconds)
  }

  /// Reports that a large message or a snapshot is arriving from a peer.
  public mutating func bytesArrived(from peer: ReplicaID) {
    raft.bytesArrived(from: peer)
    if peer == raft.leader { leaderBusyAt = now }
  }

  /// Handles a peer's probe, or its response to one that left at `sentAt`.
  mutating func probed(by peer: ReplicaID, sentAt: UInt64, isResponse: Bool, report: SpeedReport) {
    guard raft.membership.members.contains(peer) else { return }
    var roundTrip: UInt32?
    if !isResponse {
      let response = PeerMessage.probe(sentAt: sentAt, isResponse: true, speedReport)
      actions.messages.append(OutgoingMessage(to: peer, message: response))
    } else if sentAt <= clockMilliseconds {
      roundTrip = UInt32(clamping: clockMilliseconds - sentAt)
    }
    probes.record(report, roundTrip: roundTrip, from: peer, now: now)
    guard let measured = probes.measurements[peer]?.roundTrip else { return }
    // No measurement may stretch a timer beyond the longest request.
    func ticks(_ milliseconds: UInt32) -> Int {
      min(Int(milliseconds) / configuration.tickMilliseconds, configuration.deadlineTicks)
    }
    raft.setSpeed(
      PeerSpeed(
        roundTrip: ticks(measured), sync: ticks(report.sync),
        commit: report.commit.map { Int($0) / configuration.tickMilliseconds }),
      of: peer)
  }

  mutating func forgetSpeed(of peer: ReplicaID) {
    probes.forget(peer)
    raft.setSpeed(nil, of: peer)
  }

  mutating func tickProbes() {
    // An idle replica takes no measurements, so the last ones must fade.
    if now.isMultiple(of: 20 * PeerProbes.intervalTicks), raft.pendingSyncTicks == 0 {
      synced(batches: 0, milliseconds: 0)
    }
    guard raft.hasPeers else { return }
    if now.isMultiple(of: PeerProbes.intervalTicks / 4) {
      for peer in probes.expired(now: now) { forgetSpeed(of: peer) }
    }
    let report = speedReport
    guard probes.takeDue(report, now: now, tickMilliseconds: configuration.tickMilliseconds)
    else { return }
    for peer in raft.membership.members where peer != configuration.raft.id {
      let probe = PeerMessage.probe(sentAt: clockMilliseconds, isResponse: false, report)
      actions.messages.append(OutgoingMessage(to: peer, message: probe))
    }
  }

  // MARK: Estimates

  /// The peak of the recent syncs, which is half of their adaptive timeout.
  private var recentSyncMilliseconds: Int { syncTimeout.value / 2 }

  var syncMilliseconds: Int {
    max(recentSyncMilliseconds, raft.pendingSyncTicks * configuration.tickMilliseconds)
  }

  private var speedReport: SpeedReport {
    let commit = refusesProposals ? nil : raft.commitTicks
    return SpeedReport(
      sync: UInt32(clamping: syncMilliseconds),
      commit: commit.map { UInt32(clamping: $0 * configuration.tickMilliseconds) })
  }

  private var leaderRoundTripTicks: Int? {
    if raft.role == .leader { return 0 }
    return probes.measurements[raft.leader]?.roundTrip.map {
      Int($0) / configuration.tickMilliseconds
    }
  }

  /// The timeout of a request under the present conditions.
  ///
  /// While a leader responds and the own disk moves, a request is only slow and gets the longest
  /// time. Otherwise it gets the configured time, plus an election and a write at the measured speed.
  var requestTimeoutTicks: Int {
    let shortest = configuration.deadlineTicks
    let longest = Self.maximumStretch * shortest
    if refusesProposals { return shortest }
    let recentSync = recentSyncMilliseconds / configuration.tickMilliseconds
    if raft.pendingSyncTicks >= shortest { return min(longest, shortest + 2 * recentSync) }
    // The responses to probes may be queued behind the leader's large messages.
    let isLeaderBusy = raft.leader != 0 && leaderBusyAt >= now - PeerProbes.expiryTicks
    if leaderRoundTripTicks != nil || isLeaderBusy { return longest }
    return min(longest, shortest + 6 * max(recentSync, raft.quorumTicks ?? 0))
  }

  /// The ticks after which a proposal that has not reached this replica's log counts as lost.
  func resendTicks(bytes: Int, attempts: Int) -> Int {
    let first =
      configuration.resendTicks + 2 * (leaderRoundTripTicks ?? 0)
      + bytes / configuration.slowestBytesPerTick
    return first << min(max(0, attempts - 1), 3)
  }
}
