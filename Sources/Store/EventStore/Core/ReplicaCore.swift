import AdaptiveTimeout
import Keyspace
import Raft

/// One replica's decisions: consensus, the keyspace, and the callers that wait for either.
///
/// A plain value: inputs go in by the methods, what is to be done comes out of `takeActions`. It
/// has no clock (time is `tick`), no randomness (request ids come from the seed) and does no I/O,
/// so that a simulation can drive exactly what production runs.
///
/// A transaction that doesn't come from this leader itself is forwarded to the leader, and
/// answered when *this* replica applies it, found again by its request id. After a change of
/// leader, everything unanswered is sent again at once; request ids make that safe.
public struct ReplicaCore: Sendable {
  public let configuration: Configuration
  public internal(set) var raft: RaftNode
  public internal(set) var keyspace: KeyspaceState
  /// The log index up to which `keyspace` has everything.
  public internal(set) var applied: LogIndex
  public internal(set) var appliedTerm: Term
  /// The members as of `applied`, for a checkpoint; `nil`: the log has not told of any.
  public internal(set) var appliedMembership: Membership?
  /// While true nothing new is appended here: the disk is full.
  public internal(set) var refusesProposals = false
  /// From when on a full disk is a reason to hand over again.
  var nextRelief = 0

  var now: Int = 0
  var deadlines: DeadlineClock = DeadlineClock()
  var probes: PeerProbes = PeerProbes()
  /// Twice the peak of the recent syncs, in milliseconds.
  var syncTimeout: AdaptiveTimeout = AdaptiveTimeout(minimum: 1, maximum: 1 << 30)
  /// The last tick in which a large message from the leader was arriving.
  var leaderBusyAt: Int = .min
  var identifiers: SplitMix64
  var decoder = TransactionDecoder()
  var proposals = PendingProposals()
  var barriers = PendingBarriers()
  var comparison: StateComparison
  /// See `RaftNode.clockMilliseconds`. It also times the probes.
  public var clockMilliseconds: UInt64 {
    get { raft.clockMilliseconds }
    set { raft.clockMilliseconds = newValue }
  }
  var actions = ReplicaActions()
  /// The leader and term that unanswered proposals were last sent to.
  var sentTo: (leader: ReplicaID, term: Term) = (0, 0)
  var changes: [PendingChange] = []
  /// Leader: who was removed and still receives the log, and since when.
  var leavingSince: [ReplicaID: Int] = [:]
  /// The membership that the shell knows.
  var shownMembership = Membership()

  /// - Parameters:
  ///   - entries: the log's entries kept in memory, from `snapshotIndex + 1` on.
  ///   - applied: what `keyspace` already has; at least `snapshotIndex`.
  ///   - membership: as of `applied`, see `RaftNode.init`.
  public init(
    configuration: Configuration, hardState: HardState, snapshotIndex: LogIndex,
    snapshotTerm: Term, entries: [LogEntry], applied: LogIndex, appliedTerm: Term,
    keyspace: KeyspaceState, membership: Membership? = nil
  ) {
    precondition(applied >= snapshotIndex, "the applied index must reach the start of the log")
    self.configuration = configuration
    self.keyspace = keyspace
    self.applied = applied
    self.appliedTerm = appliedTerm
    appliedMembership = membership
    identifiers = SplitMix64(seed: configuration.seed)
    comparison = StateComparison(
      id: configuration.raft.id, replicas: membership?.voters ?? configuration.raft.peers)
    raft = RaftNode(
      configuration: configuration.raft, hardState: hardState, snapshotIndex: snapshotIndex,
      snapshotTerm: snapshotTerm, entries: entries, applied: applied, membership: membership)
  }

  /// Whether anybody waits for an answer.
  public var hasPending: Bool { !proposals.isEmpty || !barriers.isEmpty }

  /// Whether the next `takeActions` applies something.
  var hasUnapplied: Bool { raft.commit > applied }

  // MARK: Inputs

  public mutating func tick() {
    now += 1
    raft.tick()
    tickProbes()
    expire()
    relieve()
    tickMembership()
    if configuration.comparesStates, now % StateComparison.intervalTicks == 0,
      raft.status.role == .leader
    {
      comparison.begin()
    }
  }

  /// With nothing else coming in, so many ticks pass before one of them does something.
  public var quietTicks: Int {
    if hasPending || !changes.isEmpty { return 1 }
    guard raft.role == .leader else { return raft.quietTicks }
    let settle = isMembershipSettled ? .max : Self.settleTicks - now % Self.settleTicks
    let compare = StateComparison.intervalTicks - now % StateComparison.intervalTicks
    return min(raft.quietTicks, settle, compare)
  }

  public mutating func receive(_ message: PeerMessage, from peer: ReplicaID) {
    switch message {
    case .raft(let message):
      // The connection vouches for who speaks.
      guard message.from == peer, message.to == configuration.raft.id else { return }
      raft.step(message)
    case .propose(let payloads):
      appendForwarded(payloads, from: peer)
    case .refuse(let requestIDs, let reason):
      refused(requestIDs, reason: reason)
    case .recoveryQuery(let nonce):
      actions.messages.append(
        OutgoingMessage(to: peer, message: .recoveryAnswer(recoveryAnswer(nonce))))
    case .stateRequest(let atLeast):
      // Asked for again until it has come, so nothing is kept in mind here.
      if applied >= atLeast { actions.snapshotsNeeded.append(peer) }
    case .stateHash(let index, let hash): comparison.heard(index, hash: hash, from: peer)
    case .probe(let sentAt, let isResponse, let report):
      probed(by: peer, sentAt: sentAt, isResponse: isResponse, report: report)
    case .recoveryAnswer: break
    }
  }

  private func recoveryAnswer(_ nonce: UInt64) -> RecoveryAnswer {
    let status = raft.status
    let standing: RecoveryAnswer.Standing =
      status.role == .leader
      ? .leader : status.term == 0 && status.lastIndex == 0 ? .new : .follower
    return RecoveryAnswer(
      nonce: nonce, standing: standing, term: status.term, lastIndex: status.lastIndex,
      applied: applied,
      membership: standing != .leader || raft.canChangeMembership ? recordedMembership : nil)
  }

  private var recordedMembership: Membership? {
    raft.membership.isRecorded ? raft.membership : nil
  }

  /// The log up to here is durable.
  public mutating func persisted(index: LogIndex, term: Term) {
    raft.persisted(index: index, term: term)
  }

  /// The connection from or to `peer` broke: if it leads, it may be dead.
  public mutating func connectionLost(to peer: ReplicaID) {
    forgetSpeed(of: peer)
    raft.connectionLost(to: peer)
    // What was on its way to the leader may be lost with the connection.
    if peer == sentTo.leader { proposals.markAllUnsent() }
    barriers.requeueRounds()
  }

  /// Stands for election without waiting for the timer.
  public mutating func campaign() { raft.campaign() }

  /// Whether the state as of `index`, streamed by a leader of `leaderTerm`, would bring this
  /// replica forward. If so its announcement is stepped: what `takeActions` then has to persist
  /// must be durable before the state is installed.
  public mutating func prepareSnapshot(
    from leader: ReplicaID, leaderTerm: Term, index: LogIndex, term: Term
  ) -> Bool {
    raft.step(
      Message(
        from: leader, to: configuration.raft.id, term: leaderTerm,
        body: .snapshot(index: index, term: term)))
    return raft.status.term == leaderTerm && raft.accepts(snapshotIndex: index)
      && index > applied && term <= leaderTerm
  }

  /// What the log has of a request of `ReplicaActions.entriesNeeded`; `nil` where it has been
  /// removed, or can't be read.
  public mutating func entriesRead(_ request: EntriesRequest, _ read: EntriesRead?) {
    raft.entriesRead(request, read)
  }

  public mutating func snapshotSent(to peer: ReplicaID, index: LogIndex, succeeded: Bool) {
    raft.snapshotSent(to: peer, index: index, succeeded: succeeded)
  }

  /// The state was replaced by a peer's, as of `index`; the log begins after it.
  public mutating func snapshotInstalled(
    index: LogIndex, term: Term, keyspace: KeyspaceState, membership: Membership? = nil
  ) {
    precondition(index >= applied, "a snapshot must not be older than the applied index")
    raft.restore(snapshotIndex: index, snapshotTerm: term, membership: membership)
    self.keyspace = keyspace
    applied = index
    appliedTerm = term
    appliedMembership = membership ?? appliedMembership
    if let appliedMembership { comparison.follow(appliedMembership.voters) }
    comparison.restarted(at: index, hash: keyspace.stateHash)
    completeRemembered()
    completeBarriers()
  }

  /// Fails everything that waits; used when the replica stops.
  public mutating func failPending(_ error: StoreError) {
    for proposal in proposals.removeAll() { complete(proposal, .failure(error)) }
    for id in barriers.removeAll() {
      actions.barriers.append(.init(id: id, result: .failure(error)))
    }
    failChanges(error)
  }

  // MARK: Output

  /// What is to be done now. Call until it returns nothing.
  public mutating func takeActions() -> ReplicaActions {
    dispatchProposals()
    dispatchBarriers()
    let next = raft.takeActions()
    actions.messages += next.messages.map { OutgoingMessage(to: $0.to, message: .raft($0)) }
    if next.hardState != nil || !next.entries.isEmpty || !next.messagesAfterPersist.isEmpty {
      actions.persist = ReplicaActions.Persist(
        hardState: next.hardState, entries: next.entries,
        messages: next.messagesAfterPersist.map {
          OutgoingMessage(to: $0.to, message: .raft($0))
        })
    }
    for entry in next.committed { apply(entry) }
    if let last = next.committed.last { raft.applied(to: last.index) }
    actions.messages += comparison.takeMessages()
    actions.divergence = comparison.takeDivergence().map {
      "after entry \($0.index) the state hash is \(String($0.own, radix: 16)), but the "
        + "quorum has \(String($0.others, radix: 16))"
    }
    barriers.ready(next.reads)
    barriers.failed(next.failedReads)
    completeBarriers()
    actions.snapshotsNeeded += next.snapshotsNeeded
    actions.entriesNeeded += next.entriesNeeded
    showMembership()
    // Exchanged: to copy and to drop it would touch each of its lists twice.
    var taken = ReplicaActions()
    swap(&taken, &actions)
    return taken
  }

  private mutating func transaction(of payload: [UInt8]) -> Transaction? {
    proposals.transaction(of: payload)
      ?? (try? decoder.decode(payload, values: .stamped(keyspace.revision + 1)))
  }

  private mutating func apply(_ entry: LogEntry) {
    precondition(entry.index == applied + 1, "entries are applied in order, none skipped")
    applied = entry.index
    appliedTerm = entry.term
    // Every replica skips an unreadable payload alike, so they stay equal.
    let transaction = entry.kind == .command ? transaction(of: entry.payload) : nil
    let membership = entry.kind == .membership ? Membership(encoded: entry.payload) : nil
    let done = AppliedEntry(
      index: entry.index, term: entry.term, bytes: entry.payload.count, transaction,
      membership: membership, to: &keyspace)
    if let transaction = done.transaction {
      for event in transaction.events {
        actions.floor = Compaction.floor(ordered: event) ?? actions.floor
        actions.events.append(event)
      }
      completeAll(transaction.requestID, transaction.result)
    }
    if let membership {
      appliedMembership = membership
      comparison.follow(membership.voters)
      completeChanges(entry, membership)
    }
    comparison.applied(entry.index, hash: done.stateHash)
    // Moved, not copied with all its references.
    actions.applied.append(consume done)
  }
}
