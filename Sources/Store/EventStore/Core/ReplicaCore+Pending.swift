import Keyspace
import Raft

extension ReplicaCore {
  // MARK: Inputs

  /// A local caller, known by `id` (each used once, growing), wants `transaction` committed.
  public mutating func propose(id: UInt64, transaction: Transaction) {
    var transaction = transaction
    while transaction.requestID == 0 { transaction.requestID = identifiers.next() }
    do {
      try TransactionCodec.validate(transaction)
    } catch {
      actions.completions.append(
        .init(id: id, result: .failure(.invalid(error.description))))
      return
    }
    let payload = TransactionCodec.encode(transaction)
    guard payload.count <= configuration.maximumPendingBytes else {
      actions.completions.append(
        .init(
          id: id,
          result: .failure(
            .noSpace("a write of \(payload.count) bytes is too large for this replica's disk"))))
      return
    }
    guard proposals.count < configuration.maximumPending,
      proposals.bytes + payload.count <= configuration.maximumPendingBytes
    else {
      actions.completions.append(
        .init(
          id: id,
          result: .failure(
            .unavailable("\(proposals.count) writes are already pending on this replica; try again"))))
      return
    }
    proposals.insert(
      PendingProposals.Proposal(
        id: id, requestID: transaction.requestID, transaction: transaction, payload: payload,
        deadline: deadlines.deadline))
  }

  /// A local caller wants to know when all that is committed by now is applied here.
  public mutating func readBarrier(id: UInt64) {
    guard barriers.count < configuration.maximumPending else {
      actions.barriers.append(
        .init(
          id: id,
          result: .failure(
            .unavailable("\(barriers.count) reads are already pending on this replica; try again"))))
      return
    }
    barriers.insert(.init(id: id, deadline: deadlines.deadline))
  }

  /// A follower's transactions. If this replica doesn't lead (any more) they are dropped: the
  /// follower sends them to the right one as soon as it learns who that is.
  mutating func appendForwarded(_ payloads: [[UInt8]], from peer: ReplicaID) {
    guard raft.role == .leader else { return }
    var taken: [[UInt8]] = []
    var refused: [UInt64] = []
    for payload in payloads {
      // Never let bytes into the log that no replica can read.
      guard let transaction = try? decoder.decode(payload, values: .leftOut) else { continue }
      if refusesProposals, !Self.freesSpace(transaction) {
        refused.append(transaction.requestID)
      } else {
        taken.append(payload)
      }
    }
    if !refused.isEmpty {
      actions.messages.append(
        OutgoingMessage(to: peer, message: .refuse(requestIDs: refused, reason: .noSpace)))
    }
    // Where the log is at its bound nothing is appended, and the follower asks again.
    if !taken.isEmpty { _ = raft.propose(taken) }
  }

  mutating func refused(_ requestIDs: [UInt64], reason: RefusalReason) {
    for requestID in requestIDs {
      guard let request = proposals.remove(requestID: requestID) else { continue }
      // What another caller sent may be in the log, too.
      let attempts = request.all.reduce(0) { $0 + $1.attempts }
      for waiting in request.all {
        switch reason {
        case .noSpace: complete(waiting.proposal, .failure(attempts > 1 ? unknown : noSpace))
        }
      }
    }
  }

  // MARK: Sending

  /// Hands unsent proposals to the leader, whoever that is now.
  mutating func dispatchProposals() {
    guard !proposals.isEmpty, raft.leader != 0 else { return }
    if raft.leader != sentTo.leader || raft.term != sentTo.term {
      sentTo = (raft.leader, raft.term)
      proposals.markAllUnsent()
    }
    let unsent = proposals.takeUnsent(now: now)
    guard !unsent.isEmpty else { return }
    if raft.leader == configuration.raft.id {
      propose(unsent)
    } else {
      forward(unsent, to: raft.leader)
    }
  }

  private mutating func propose(_ unsent: [PendingProposals.Waiting]) {
    var unsent = unsent
    if refusesProposals {
      let refusedOnes = unsent.filter { !Self.freesSpace($0.proposal.transaction) }
      refused(refusedOnes.map(\.proposal.requestID), reason: .noSpace)
      unsent.removeAll { !Self.freesSpace($0.proposal.transaction) }
    }
    if !unsent.isEmpty, raft.propose(unsent.map(\.proposal.payload)) == nil {
      // The log is at its bound; they go with the next tick.
      proposals.putBack(unsent)
    }
  }

  /// Deletions, and orders to forget history, go on while the disk counts as full: what is kept free
  /// is for them.
  private static func freesSpace(_ transaction: Transaction) -> Bool {
    transaction.mutations.allSatisfy { mutation in
      if case .delete = mutation { true } else { mutation.key == Compaction.key }
    }
  }

  /// Several in one message, but none so large that it holds up heartbeats for long.
  private mutating func forward(_ unsent: [PendingProposals.Waiting], to leader: ReplicaID) {
    var batch: [[UInt8]] = []
    var bytes = 0
    func flush(_ actions: inout ReplicaActions) {
      guard !batch.isEmpty else { return }
      actions.messages.append(OutgoingMessage(to: leader, message: .propose(batch)))
      batch = []
      bytes = 0
    }
    for proposal in unsent.lazy.map(\.proposal) {
      if bytes + proposal.payload.count > 1 << 20 { flush(&actions) }
      batch.append(proposal.payload)
      bytes += proposal.payload.count
    }
    flush(&actions)
  }

  mutating func dispatchBarriers() {
    guard !barriers.isEmpty, raft.leader != 0 else { return }
    if let context = barriers.startRound() { raft.readIndex(context: context) }
  }

  // MARK: Answers

  mutating func complete(
    _ proposal: PendingProposals.Proposal, _ result: Result<TransactionResult, StoreError>
  ) {
    actions.completions.append(.init(id: proposal.id, result: result))
  }

  /// Answers everybody who waits for a request.
  mutating func completeAll(_ requestID: UInt64, _ result: TransactionResult) {
    guard let request = proposals.remove(requestID: requestID) else { return }
    complete(request.first.proposal, .success(result))
    for other in request.others { complete(other.proposal, .success(result)) }
  }

  mutating func completeBarriers() {
    for id in barriers.removeReady(applied: applied) {
      actions.barriers.append(.init(id: id, result: .success(keyspace.revision)))
    }
  }

  /// Answers those whose transaction was applied within a snapshot.
  mutating func completeRemembered() {
    guard !proposals.isEmpty else { return }
    let wanted = Set(proposals.requestIDs)
    for (requestID, result) in keyspace.requests where wanted.contains(requestID) {
      completeAll(requestID, result)
    }
  }

  /// Each tick: fails what waited too long, sends again what may be lost.
  mutating func expire() {
    guard hasPending else { return }
    deadlines.tick(timeoutTicks: requestTimeoutTicks)
    for proposal in proposals.removeExpired(now: deadlines.now) {
      complete(proposal, .failure(.unavailable(unavailableReason)))
    }
    for id in barriers.removeExpired(now: deadlines.now) {
      actions.barriers.append(.init(id: id, result: .failure(.unavailable(unavailableReason))))
    }
    if now % max(1, configuration.resendTicks / 4) == 0 { resendLostProposals() }
  }

  /// A proposal in this replica's log is only slow, and so may be one behind a large message.
  private mutating func resendLostProposals() {
    guard raft.leader != 0, leaderBusyAt < now - configuration.resendTicks else { return }
    let overdue = proposals.sent { waiting in
      let ticks = resendTicks(bytes: waiting.proposal.payload.count, attempts: waiting.attempts)
      return now - waiting.sentAt >= ticks
    }
    guard !overdue.isEmpty else { return }
    let appended = Set(raft.unappliedEntries.compactMap { TransactionCodec.requestID(of: $0.payload) })
    proposals.markUnsent(overdue.filter { !appended.contains($0.requestID) })
  }

  private var unavailableReason: String {
    if refusesProposals, raft.role == .leader {
      return "\(fullDisk) is full; writes resume when space is freed"
    }
    if raft.pendingSyncTicks >= configuration.deadlineTicks {
      return "the disk of replica \(configuration.raft.id) has not completed a sync for "
        + "\(syncMilliseconds / 1_000) s; check that disk, or use another server"
    }
    return raft.status.leader == 0
      ? "no leader: a quorum of replicas is unreachable"
      : "the leader, replica \(raft.status.leader), did not respond in time"
  }

  /// The last attempt was refused, but an earlier one may have been appended.
  private var unknown: StoreError {
    .unavailable("\(fullDisk) is full; the outcome of this write is unknown")
  }

  private var noSpace: StoreError {
    .noSpace(
      "\(fullDisk) is full, so nothing was written; free disk space or delete objects; "
        + "that server's log names the directory and the cause")
  }

  private var fullDisk: String {
    let leader = raft.status.leader
    return leader == 0 ? "the leader's disk" : "the disk of the leader (replica \(leader))"
  }
}
