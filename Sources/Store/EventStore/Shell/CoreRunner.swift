import EventLog
import Keyspace
import Logging
import Raft

/// The thread that owns the core: it takes all inputs that wait, puts them into the core, and
/// carries out what the core wants done.
///
/// `@unchecked Sendable`: the variables are used by the core's thread only; the others only reach
/// the mailbox.
final class CoreRunner: @unchecked Sendable {
  /// The rest of the replica, as the core's thread sees it.
  struct Surroundings: Sendable {
    var directory: DataDirectory
    var hub: WatchHub
    var writer: LogWriter
    var projector: ProjectionWriter
    var scrubber: SegmentScrubber
    var statistics: ReplicaStatistics
    var transport: PeerTransport?
  }

  let mailbox: Mailbox<CoreInput>
  let configuration: ReplicaConfiguration
  let logger: Logger
  let surroundings: Surroundings
  // One thread changes them, one after the other, and for each write and read: so there is nothing to
  // check.
  @exclusivity(unchecked) var core: ReplicaCore
  @exclusivity(unchecked) private var commits: [UInt64: CoreInput.Commit] = [:]
  @exclusivity(unchecked) private var barriers: [UInt64: CoreInput.Barrier] = [:]
  private var changes: [UInt64: CoreInput.Change] = [:]
  @exclusivity(unchecked) private var nextID: UInt64 = 1
  var lastSeen = (role: Role.follower, term: Term(0), leader: ReplicaID(0))
  @exclusivity(unchecked) var retention: LogRetention
  @exclusivity(unchecked) var figures = ReplicaFigures()
  private var failure: String?
  private var isStopping = false
  private var thread: WorkerThread?

  init(
    core: ReplicaCore, mailbox: Mailbox<CoreInput>, configuration: ReplicaConfiguration,
    surroundings: Surroundings, logger: Logger
  ) {
    self.core = core
    self.mailbox = mailbox
    self.configuration = configuration
    self.surroundings = surroundings
    self.logger = logger
    retention = LogRetention(tailBytes: configuration.keptLogBytes)
  }

  func start() { thread = WorkerThread(name: "core") { [self] in run() } }

  func join() { thread?.join() }

  /// Longer than the heartbeat interval, so that only heartbeats wake a follower, and far below the
  /// election timeout, because a paused process counts these ticks.
  private static let longestSleepTicks: Int = 10

  private func run() {
    let tick = UInt64(max(1, configuration.tickMilliseconds)) * 1_000_000
    if !configuration.isReplicated { core.campaign() }
    perform()
    var nextTick = monotonicNanoseconds() + tick
    // Several at once where they are known to do nothing: most of an idle replica's time is spent on
    // waking up.
    var quiet: UInt64 = 0
    func deadline() -> UInt64? {
      quiet = needsTicks ? UInt64(min(Self.longestSleepTicks, read { $0.quietTicks }) - 1) : 0
      return needsTicks ? nextTick + quiet * tick : nil
    }
    while let inputs = mailbox.takeAll(untilNanoseconds: deadline()) {
      // After they were taken: a lease that holds now held after each of them had come.
      if configuration.isReplicated || configuration.leaseReads {
        core.clockMilliseconds = bootTimeMilliseconds()
      }
      // The ticks of the sleep precede the inputs, so that they shorten no promise or timeout
      // that an input begins.
      let woken = monotonicNanoseconds()
      for _ in 0..<quiet where woken >= nextTick {
        core.tick()
        nextTick += tick
      }
      for input in inputs { handle(input) }
      let now = monotonicNanoseconds()
      if now >= nextTick {
        // After a pause of the process, only a few: what has arrived meanwhile comes first, and
        // the leader is not taken for dead because this replica slept.
        for _ in 0..<min(UInt64(RaftConfiguration.Lease.ticksAtOnce), (now - nextTick) / tick + 1) {
          core.tick()
        }
        nextTick = now + tick
      }
      perform()
      surroundings.projector.throttle()
    }
    finish()
  }

  /// Alone and with nobody waiting, time changes nothing.
  private var needsTicks: Bool {
    configuration.isReplicated || read { $0.hasPending || $0.raft.role != .leader }
  }

  /// Reads from the core in place. A plain read of an unchecked variable first copies all of it.
  @inline(__always)
  func read<Value>(_ body: (inout ReplicaCore) -> Value) -> Value { body(&core) }

  // MARK: Inputs

  private func handle(_ input: CoreInput) {
    switch input {
    case .commit(let transaction, let continuation): commit(transaction, continuation)
    case .propose(let transactions):
      for transaction in transactions where !surroundings.projector.isFull {
        figures.proposals += 1
        core.propose(id: takeID(), transaction: transaction)
      }
    case .barrier(let continuation):
      let id = takeID()
      figures.barriers += 1
      barriers[id] = continuation
      core.readBarrier(id: id)
    case .received(let messages, let peer): receive(messages, from: peer)
    case .connectionLost(let peer): core.connectionLost(to: peer)
    case .bytesArrived(let peer): core.bytesArrived(from: peer)
    case .synced(let batches, let ends, let milliseconds):
      for end in ends { core.persisted(index: end.index, term: end.term) }
      core.synced(batches: batches, milliseconds: milliseconds)
    case .checkpointed(let index): checkpointed(index)
    case .diskIsFull(let isFull): noticeSpace(isFull: isFull)
    case .watchesBegan: surroundings.hub.deliverBacklogs()
    case .status(let continuation): continuation.resume(returning: status())
    case .figures(let continuation):
      var current = figures
      core.addFigures(to: &current)
      current.barriers += surroundings.statistics.localBarriers
      current.coreQueue = mailbox.count
      continuation.resume(returning: (status(), current))
    case .changeMembership(let change, let continuation):
      let id = takeID()
      changes[id] = continuation
      core.changeMembership(id: id, change)
    case .transferLeadership(let peer): core.transferLeadership(to: peer)
    case .snapshotSent(let peer, let index, let succeeded):
      core.snapshotSent(to: peer, index: index, succeeded: succeeded)
    case .entriesRead(let request, let read): core.entriesRead(request, read)
    case .snapshotArrived(let snapshot): install(snapshot)
    case .stateLacksRoom: makeRoomForState()
    case .failed(let message): fail(message)
    case .run(let body): body(&core)
    case .stop: stop()
    }
  }

  func publishUsage() {
    let usage = read { $0.keyspace.usage }
    surroundings.statistics.usage.withLock { $0 = usage }
  }

  private func takeID() -> UInt64 {
    defer { nextID += 1 }
    return nextID
  }

  private func commit(_ transaction: Transaction, _ continuation: CoreInput.Commit) {
    if surroundings.projector.isFull {
      continuation.resume(
        returning: .failure(.unavailable("the checkpoint is too far behind; try again")))
      return
    }
    let id = takeID()
    figures.proposals += 1
    commits[id] = continuation
    core.propose(id: id, transaction: transaction)
  }

  private func receive(_ messages: [PeerMessage], from peer: ReplicaID) {
    let isFull = surroundings.projector.isFull
    for message in messages where !isFull || !Self.bringsEntries(message) {
      core.receive(message, from: peer)
    }
  }

  /// Whether a message has what the database would have to write. Who sent it sends it again: so a
  /// slow checkpoint slows the others down, rather than filling this replica's memory.
  static func bringsEntries(_ message: PeerMessage) -> Bool {
    switch message {
    case .propose: return true
    case .raft(let message):
      if case .append(_, _, let entries, _) = message.body { return !entries.isEmpty }
      return false
    default: return false
    }
  }

  private func checkpointed(_ index: LogIndex) {
    if let before = retention.removable(checkpoint: index) {
      surroundings.writer.post(.removeSegments(before: before))
    }
  }

  func fail(_ message: String) {
    guard failure == nil, !isStopping else { return }
    failure = message
    surroundings.directory.noteFailure()
    logger.critical("the replica is stopping", metadata: ["reason": "\(message)"])
    stop()
  }

  private func stop() {
    isStopping = true
    mailbox.close()
  }

  private func finish() {
    let reason = failure ?? "the replica is shut down"
    // First, so that peers notice at once.
    surroundings.transport?.close()
    surroundings.hub.stop(.stopped(reason))
    core.failPending(.stopped(reason))
    let actions = core.takeActions()
    answer(actions)
    for continuation in commits.values {
      continuation.resume(returning: .failure(.stopped(reason)))
    }
    for continuation in barriers.values {
      continuation.resume(returning: .failure(.stopped(reason)))
    }
    for continuation in changes.values {
      continuation.resume(returning: .failure(.stopped(reason)))
    }
    commits = [:]
    barriers = [:]
    changes = [:]
    if let failure { configuration.onFatal?(failure) }
  }

  // MARK: Actions

  func perform() {
    while true {
      let mayApply = read { $0.hasUnapplied }
      if mayApply { surroundings.hub.withdraw() }
      let actions = core.takeActions()
      if mayApply, actions.events.isEmpty {
        surroundings.hub.restore(read { $0.keyspace.snapshot })
      }
      if actions.isEmpty { break }
      if !actions.messages.isEmpty { surroundings.transport?.send(actions.messages) }
      if let batch = actions.persist { surroundings.writer.post(.persist(batch)) }
      if let membership = actions.membership { adopt(membership) }
      for request in actions.entriesNeeded {
        if configuration.readsLogForFollowers {
          surroundings.writer.post(.read(request))
        } else {
          core.entriesRead(request, nil)
        }
      }
      publish(actions)
      for peer in actions.snapshotsNeeded {
        sendSnapshot(to: peer)
      }
      if let divergence = actions.divergence { quarantine(divergence) }
    }
    noticeLeadership()
  }

  private func publish(_ actions: ReplicaActions) {
    guard !actions.applied.isEmpty else { return answer(actions) }
    let begun = monotonicNanoseconds()
    // By position: an entry that is taken out of the list is copied, with all its references.
    for position in actions.applied.indices {
      retention.applied(
        index: actions.applied[position].index, bytes: actions.applied[position].bytes)
    }
    surroundings.projector.post(actions.applied)
    if let floor = actions.floor { forget(before: floor) }
    if !actions.events.isEmpty {
      publishUsage()
      surroundings.hub.publish(read { $0.keyspace.snapshot }, events: actions.events)
    }
    answer(actions)
    figures.appliedEntries += actions.applied.count
    figures.apply.record(nanoseconds: monotonicNanoseconds() - begun)
  }

  /// No state before `floor` is to be read any more.
  func forget(before floor: Revision) {
    surroundings.hub.forget(before: floor)
    surroundings.projector.compact(to: floor)
  }

  private func answer(_ actions: ReplicaActions) {
    for completion in actions.completions {
      commits.removeValue(forKey: completion.id)?.resume(returning: completion.result)
    }
    for completion in actions.barriers {
      barriers.removeValue(forKey: completion.id)?.resume(returning: completion.result)
    }
    for completion in actions.changes {
      changes.removeValue(forKey: completion.id)?.resume(returning: completion.result)
    }
  }
}
