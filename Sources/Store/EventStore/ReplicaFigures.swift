import MetricFamilies
import Raft

/// What a replica has done since its start, and what it is at, beyond its status.
struct ReplicaFigures: Sendable {
  /// Elections that this replica stood for.
  var elections = 0
  /// How often it came to know of another leader.
  var leaderChanges = 0
  /// Writes and reads that callers of this replica asked for.
  var proposals = 0
  var barriers = 0
  /// Rounds to the leader, each for all reads that waited then.
  var readRounds: UInt64 = 0
  var pendingProposals = 0
  var pendingBarriers = 0
  var appliedEntries = 0
  var logMemoryBytes = 0
  var coreQueue = 0
  /// Bytes on their way to each peer.
  var bytesInFlight: [(peer: ReplicaID, bytes: Int)] = []
  var apply = LatencyHistogram()
}

extension Replica {
  /// For how long the log's thread has waited for syncs since the start.
  public var logSyncSeconds: Double { statistics.log.syncs.sumSeconds }

  /// What `/metrics` shows of this replica; only what other threads know once it has stopped.
  public func metrics() async -> [MetricFamily] {
    var families = logMetrics() + snapshotMetrics() + watchMetrics() + diskMetrics()
    let answer: (ReplicaStatus, ReplicaFigures)? = await withUnsafeContinuation { continuation in
      if !mailbox.post(.figures(continuation)) { continuation.resume(returning: nil) }
    }
    if let (status, figures) = answer {
      families += raftMetrics(status, figures) + storeMetrics(status, figures)
    }
    return families
  }

  private func raftMetrics(_ status: ReplicaStatus, _ figures: ReplicaFigures) -> [MetricFamily] {
    var role = MetricFamily("taffrail_raft_role", .gauge, "1 for the replica's current Raft role.")
    for each in [Role.follower, .preCandidate, .candidate, .leader] {
      role.add(status.role == each ? 1 : 0, ["role": each.rawValue])
    }
    var families = [
      role,
      MetricFamily("taffrail_raft_term", .gauge, "Current Raft term.", value: status.term),
      MetricFamily(
        "taffrail_raft_leader", .gauge, "ID of the leader; 0 if unknown.", value: status.leader),
      MetricFamily(
        "taffrail_raft_commit_index", .gauge, "Index of the last entry known to be committed.",
        value: status.commit),
      MetricFamily(
        "taffrail_raft_applied_index", .gauge, "Index of the last applied entry.", value: status.applied),
      MetricFamily(
        "taffrail_raft_last_index", .gauge, "Index of the last log entry.",
        value: status.lastIndex),
      MetricFamily(
        "taffrail_raft_voters", .gauge, "Number of voting members.",
        value: status.membership.voters.count),
      MetricFamily(
        "taffrail_raft_learners", .gauge, "Number of learners.",
        value: status.membership.learners.count),
      MetricFamily(
        "taffrail_raft_elections_total", .counter, "Elections started by this replica.",
        value: figures.elections),
      MetricFamily(
        "taffrail_raft_leader_changes_total", .counter, "Leader changes seen by this replica.",
        value: figures.leaderChanges),
      MetricFamily(
        "taffrail_raft_proposals_total", .counter, "Write proposals submitted to this replica.",
        value: figures.proposals),
      MetricFamily(
        "taffrail_raft_proposals_pending", .gauge, "Write proposals not yet completed.",
        value: figures.pendingProposals),
      MetricFamily(
        "taffrail_raft_reads_total", .counter, "Linearizable reads requested from this replica.",
        value: figures.barriers),
      MetricFamily(
        "taffrail_raft_reads_pending", .gauge, "Linearizable reads not yet completed.",
        value: figures.pendingBarriers),
      MetricFamily(
        "taffrail_raft_read_batches_total", .counter,
        "ReadIndex requests; each serves a batch of pending reads.",
        value: figures.readRounds),
      MetricFamily(
        "taffrail_raft_log_memory_bytes", .gauge, "Bytes of log entries cached in memory for followers.",
        value: figures.logMemoryBytes),
    ]
    families += peerMetrics(status, figures)
    return families
  }

  private func peerMetrics(_ status: ReplicaStatus, _ figures: ReplicaFigures) -> [MetricFamily] {
    var connected = MetricFamily(
      "taffrail_peer_connected", .gauge, "1 if this replica is connected to the peer.")
    var lag = MetricFamily(
      "taffrail_peer_lag_entries", .gauge, "Entries by which the peer lags this leader.")
    var inFlight = MetricFamily(
      "taffrail_peer_inflight_bytes", .gauge,
      "Bytes of entries sent to the peer that it has not acknowledged.")
    for peer in status.peers {
      connected.add(peer.connected ? 1 : 0, ["peer": "\(peer.id)"])
      if status.role == .leader { lag.add(peer.lag, ["peer": "\(peer.id)"]) }
    }
    for (peer, bytes) in figures.bytesInFlight { inFlight.add(bytes, ["peer": "\(peer)"]) }
    return [connected, lag, inFlight]
  }

  private func storeMetrics(_ status: ReplicaStatus, _ figures: ReplicaFigures) -> [MetricFamily] {
    var apply = MetricFamily(
      "taffrail_apply_duration_seconds", .histogram,
      "Time to publish a batch of applied entries to readers, watches and callers.")
    apply.add(figures.apply)
    var queues = MetricFamily(
      "taffrail_queue_length", .gauge, "Items queued for each replica thread.")
    queues.add(figures.coreQueue, ["queue": "core"])
    queues.add(writer.queueLength, ["queue": "log"])
    queues.add(projector.queueLength, ["queue": "projection"])
    return [
      apply, queues,
      MetricFamily(
        "taffrail_applied_entries_total", .counter, "Entries applied since startup.",
        value: figures.appliedEntries),
      MetricFamily(
        "taffrail_store_revision", .gauge, "Latest applied revision.", value: status.revision),
      MetricFamily(
        "taffrail_store_oldest_revision", .gauge, "Oldest readable revision.",
        value: max(hub.oldestAllowed, projector.meta.compactedRevision)),
      MetricFamily("taffrail_store_objects", .gauge, "Keys.", value: status.keyCount),
      MetricFamily(
        "taffrail_store_bytes", .gauge, "Bytes of keys and values.", value: status.stateBytes),
      MetricFamily(
        "taffrail_store_disk_full", .gauge, "1 while writes are rejected for lack of disk space.",
        value: status.diskIsFull ? 1 : 0),
      MetricFamily("taffrail_store_leases", .gauge, "Always 0: keys have no leases.", value: 0),
    ]
  }

  /// Empty if the file system does not report its size.
  private func diskMetrics() -> [MetricFamily] {
    guard let space = directory.space() else { return [] }
    var limits = configuration
    limits.share(diskOf: space.total)
    return [
      MetricFamily(
        "taffrail_store_disk_available_bytes", .gauge,
        "Free space on the file system of the data directory.", value: space.free),
      MetricFamily(
        "taffrail_store_disk_size_bytes", .gauge, "Size of the file system of the data directory.",
        value: space.total),
      MetricFamily(
        "taffrail_store_database_bytes", .gauge, "Bytes that the projection uses.",
        value: statistics.databaseBytes),
      MetricFamily(
        "taffrail_store_database_limit_bytes", .gauge,
        "Size of the projection above which the disk counts as full.", value: limits.stateBytes),
    ]
  }

  private func logMetrics() -> [MetricFamily] {
    let figures = statistics.log
    var append = MetricFamily(
      "taffrail_log_append_duration_seconds", .histogram,
      "Time to write one batch of log entries, excluding the sync.")
    append.add(figures.appends)
    var sync = MetricFamily(
      "taffrail_log_sync_duration_seconds", .histogram, "Time to sync the log (fdatasync).")
    sync.add(figures.syncs)
    return [
      append, sync,
      MetricFamily(
        "taffrail_log_appends_total", .counter, "Batches of entries appended and synced.",
        value: figures.syncs.count),
      MetricFamily(
        "taffrail_log_entries_total", .counter, "Entries appended.", value: figures.entries),
      MetricFamily(
        "taffrail_log_segments", .gauge, "Segments on disk.", value: figures.segments),
      MetricFamily(
        "taffrail_log_bytes", .gauge, "Bytes of the log on disk.", value: statistics.logBytes),
      MetricFamily(
        "taffrail_log_first_index", .gauge, "Index of the first log entry on disk.",
        value: statistics.logFirstIndex),
      MetricFamily(
        "taffrail_log_damaged_segments", .gauge, "Corrupt segments not yet quarantined.",
        value: scrubber.problems.count),
      MetricFamily(
        "taffrail_checkpoint_index", .gauge, "Index of the last entry that is durable in the projection.",
        value: statistics.checkpoint),
    ]
  }

  private func snapshotMetrics() -> [MetricFamily] {
    guard let snapshots = transport?.snapshots else { return [] }
    let totals = snapshots.totals
    var bytes = MetricFamily(
      "taffrail_snapshot_progress_bytes", .gauge, "Bytes of an in-flight snapshot that the receiver has.")
    var total = MetricFamily("taffrail_snapshot_size_bytes", .gauge, "Total size of an in-flight snapshot.")
    for state in snapshots.outgoing {
      bytes.add(state.bytes, ["direction": "out", "peer": "\(state.peer)"])
      total.add(state.totalBytes, ["direction": "out", "peer": "\(state.peer)"])
    }
    if let state = snapshots.incoming {
      bytes.add(state.bytes, ["direction": "in", "peer": "\(state.peer)"])
      total.add(state.totalBytes, ["direction": "in", "peer": "\(state.peer)"])
    }
    return [
      bytes, total,
      MetricFamily(
        "taffrail_snapshots_sent_total", .counter, "Snapshots sent and installed by a peer.",
        value: totals.sent),
      MetricFamily(
        "taffrail_snapshots_received_total", .counter, "Snapshots received completely.",
        value: totals.received),
      MetricFamily(
        "taffrail_snapshots_interrupted_total", .counter, "Snapshot transfers that were interrupted.",
        value: totals.interrupted),
      MetricFamily(
        "taffrail_snapshots_resumed_total", .counter,
        "Snapshot transfers resumed after an interruption.", value: totals.resumed),
      MetricFamily(
        "taffrail_snapshot_sent_bytes_total", .counter, "Snapshot bytes sent, uncompressed.",
        value: totals.sentBytes),
      MetricFamily(
        "taffrail_snapshot_received_bytes_total", .counter,
        "Snapshot bytes received, uncompressed.", value: totals.receivedBytes),
    ]
  }

  private func watchMetrics() -> [MetricFamily] {
    let counts = hub.counts
    var watches = MetricFamily("taffrail_store_watches", .gauge, "Active store watches.")
    watches.add(counts.live, ["state": "live"])
    watches.add(counts.replaying, ["state": "history"])
    return [
      watches,
      MetricFamily(
        "taffrail_store_window_events", .gauge, "Events cached in memory for starting watches.",
        value: counts.windowEvents),
      MetricFamily(
        "taffrail_store_window_bytes", .gauge, "Size of the events cached for starting watches.",
        value: counts.windowBytes),
    ]
  }
}
