import Keyspace
import Logging
import Raft

/// Whole states: on their way from and to peers, and held against theirs.
extension CoreRunner {
  /// Puts a streamed state in place of this replica's own. The thread waits for the disk: until
  /// it is done there is nothing to decide.
  func install(_ snapshot: ArrivedSnapshot) {
    let isWanted = core.prepareSnapshot(
      from: snapshot.from, leaderTerm: snapshot.leaderTerm, index: snapshot.index,
      term: snapshot.term)
    perform()
    guard isWanted, core.applied < snapshot.index else {
      snapshot.answer("the snapshot is no longer needed")
      return
    }
    // Term and vote first: after a crash, a state of a later term than the log knows of would be
    // taken for damage, and a leader of an earlier term could be answered wrongly.
    guard surroundings.writer.flush() else {
      snapshot.answer("cannot write the log")
      return
    }
    guard surroundings.directory.beginInstallation(index: snapshot.index) else {
      snapshot.answer("cannot write to the data directory: \(errnoText())")
      return
    }
    let swapped = surroundings.projector.install(
      path: snapshot.path, index: snapshot.index, term: snapshot.term)
    let installed: ProjectionWriter.InstalledState
    switch swapped {
    case .success(let state): installed = state
    case .failure(let problem):
      snapshot.answer(problem.description)
      if !problem.isFatal { surroundings.directory.endInstallation() }
      if problem.isFatal { fail(problem.description) }
      return
    }
    if let problem = surroundings.writer.reset(toIndex: snapshot.index, term: snapshot.term) {
      snapshot.answer(problem)
      fail(problem)
      return
    }
    surroundings.directory.endInstallation()
    let keyspace = installed.keyspace
    core.snapshotInstalled(
      index: snapshot.index, term: snapshot.term, keyspace: keyspace,
      membership: installed.membership)
    retention = LogRetention(tailBytes: configuration.keptLogBytes)
    publishUsage()
    surroundings.hub.reset(
      keyspace.snapshot,
      window: EventWindow(
        after: keyspace.revision, maximumCount: configuration.windowEvents,
        maximumBytes: configuration.windowBytes))
    if let floor = Compaction.floor(in: keyspace.snapshot) { forget(before: floor) }
    logger.notice(
      "installed a snapshot from a peer",
      metadata: [
        "peer": "\(snapshot.from)", "index": "\(snapshot.index)",
        "revision": "\(keyspace.revision)",
      ])
    snapshot.answer(nil)
  }

  func noticeSpace(isFull: Bool) {
    core.setRefusesProposals(isFull)
    surroundings.projector.setDiskIsFull(isFull)
    if isFull, let snapshots = surroundings.transport?.snapshots {
      surroundings.projector.afterWriting { snapshots.makeRoom() }
    }
  }

  /// Gives up what a state from a peer makes superfluous anyway, for when its sender tries again.
  func makeRoomForState() {
    surroundings.projector.postNow(.run { $0.makeRoom() })
    surroundings.writer.post(.run { $0?.makeRoom() })
  }

  func sendSnapshot(to peer: ReplicaID) {
    // A recovering peer asks ten times a second, and each checkpoint below costs syncs.
    guard surroundings.transport?.snapshots.claim(peer) == true else { return }
    logger.notice("a peer lags too far behind and needs a snapshot", metadata: ["peer": "\(peer)"])
    // What the peer gets must reach to where the log begins, which follows it.
    let (transport, term) = (surroundings.transport, core.raft.term)
    let firstIndex = surroundings.writer.firstIndex
    let oldest = min(core.raft.logBase, firstIndex > 0 ? firstIndex - 1 : 0)
    surroundings.projector.postNow(
      .run { projector in
        // There must be space for a second database.
        projector.makeRoom()
        transport?.sendSnapshot(to: peer, leaderTerm: term, oldest: oldest)
      })
  }

  /// The state is not what the others have: it must not be served, nor gone on from. The next start
  /// gets it from them.
  func quarantine(_ divergence: String) {
    if !surroundings.directory.distrustState(divergence) {
      logger.error("cannot record the state divergence", metadata: ["error": "\(errnoText())"])
    }
    fail(
      "its state diverged from its peers' and will be rebuilt at the next start: \(divergence)")
  }
}
