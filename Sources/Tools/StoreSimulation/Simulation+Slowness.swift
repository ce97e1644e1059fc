import EventStore
import Raft

/// The state of the scenario `slowness`.
struct SlownessRun {
  enum Stage {
    /// All is fast, until there is a first leader.
    case healthy
    /// The slowness has begun, and the leadership may move.
    case adapting
    /// The leader must stay, and every replica must serve writes and reads.
    case steady
    /// The leader is dead, and a write must succeed in time.
    case failover
    case adaptingAgain
    case steadyAgain
    /// All is fast again, and the timeouts decay.
    case recovering
    /// The leader is silent, and must be replaced as fast as on healthy machines.
    case silence
  }

  struct Connection: Hashable {
    var from: ReplicaID
    var to: ReplicaID
    var carriesEntries: Bool
  }

  let slowness: LastingSlowness
  var stage: Stage = .healthy
  var victims: Set<ReplicaID> = []
  /// When each connection has transmitted, and has delivered, its last message.
  var connections: [Connection: (transmitted: Int, delivered: Int)] = [:]
  /// The highest term, and each client's writes and reads, at the start of the stage.
  var term: Term = 0
  var writes: [Int] = []
  var reads: [Int] = []
  var killed: ReplicaID = 0
  /// When the leader failed, and the highest request ID by then.
  var failure: (time: Int, requestID: UInt64) = (0, 0)
  /// Whether a write that began after the failure has succeeded.
  var hasResumed: Bool = false
  /// When a link without other traffic would have carried all large values, with a tenth to spare.
  private var largeValuesCarried: Int = 0

  init(slowness: LastingSlowness) { self.slowness = slowness }

  var writesLargeValues: Bool { !victims.isEmpty && slowness.megabitsPerSecond != nil }

  /// Admits bursts of five, and then 90% of the bandwidth. A follower whose link is slower than the
  /// writes falls behind without bound, whatever the store does.
  mutating func admitLargeValue(at now: Int) -> Bool {
    let cost = slowness.transmissionTime(bytes: LastingSlowness.largeValueBytes) * 10 / 9
    guard largeValuesCarried - now <= 4 * cost else { return false }
    largeValuesCarried = max(largeValuesCarried, now) + cost
    return true
  }

  func isSlow(_ connection: Connection) -> Bool {
    victims.contains(connection.from) || victims.contains(connection.to)
  }
}

/// Progress and a stable leader while disks or links are slow.
extension Simulation {
  static let second: Int = LastingSlowness.time(milliseconds: 1_000)
  private static let maximumElections: Term = 3

  /// Checks the stage that ends, and begins the next.
  func advanceSlowness() {
    guard let run = slownessRun else { return }
    switch run.stage {
    case .healthy: beginSlowness()
    case .adapting: enter(.steady, for: steadyTime)
    case .steady:
      checkSteady()
      checkPlacement()
      killLeader()
    case .failover:
      guard run.hasResumed else {
        let left = run.failure.time + run.slowness.failoverTime - now
        if left > 0, hasNarrowLeader { return schedule(.scenario, in: left) }
        return failSlowness("no write in \((now - run.failure.time) / 100) ms after the kill")
      }
      // The term stays, so that later elections count toward the kill.
      slownessRun?.stage = .adaptingAgain
      schedule(.scenario, in: 15 * Self.second)
    case .adaptingAgain:
      if highestTerm - run.term > Self.maximumElections {
        failSlowness("the kill cost \(highestTerm - run.term) elections")
      }
      enter(.steadyAgain, for: steadyTime)
    case .steadyAgain:
      checkSteady()
      endSlowness()
    case .recovering: silenceLeader()
    case .silence:
      if !run.hasResumed { failSlowness("the timeouts did not return to their short values") }
      for client in clients.indices { clients[client].operation = nil }
      schedule(.end, in: 0)
    }
  }

  /// Long enough for a write and a read of each client, also behind the large writes of others.
  private var steadyTime: Int {
    guard let slowness = slownessRun?.slowness else { return 0 }
    return 10 * Self.second + 12 * (slowness.sync + slowness.roundTrip)
      + 12 * slowness.transmissionTime(bytes: LastingSlowness.largeValueBytes)
  }

  /// Probes do not measure bandwidth, so a replica with narrow links can win an election.
  private var hasNarrowLeader: Bool {
    guard let run = slownessRun, let leader = establishedLeader?.id else { return false }
    return run.slowness.megabitsPerSecond != nil && run.victims.contains(leader)
  }

  private var highestTerm: Term { replicas.compactMap { $0.core?.raft.term }.max() ?? 0 }

  private func enter(_ stage: SlownessRun.Stage, for duration: Int) {
    trace("stage: \(stage)")
    let term = highestTerm
    slownessRun?.stage = stage
    slownessRun?.term = term
    slownessRun?.writes = clients.map(\.writes)
    slownessRun?.reads = clients.map { $0.answers - $0.writes }
    slownessRun?.failure = (now, nextRequestID)
    slownessRun?.hasResumed = false
    schedule(.scenario, in: duration)
  }

  private func failSlowness(_ reason: String) {
    oracle.fail(
      "\(reason) (\(replicas.count) replicas, \(slownessRun?.slowness.description ?? ""))")
  }

  private func beginSlowness() {
    guard let leader = establishedLeader?.id, let slowness = slownessRun?.slowness else {
      return failSlowness("no leader on healthy machines")
    }
    let victims =
      switch slowness.victim {
      case .leader: [leader]
      case .follower: [random.pick(ids.filter { $0 != leader })]
      case .all: ids
      }
    trace("replicas \(victims) become slow; \(slowness)")
    slownessRun?.victims = Set(victims)
    enter(.adapting, for: 20 * Self.second)
  }

  private func checkSteady() {
    guard let run = slownessRun else { return }
    if highestTerm != run.term {
      failSlowness("\(highestTerm - run.term) elections, although nothing failed")
    }
    for (number, client) in clients.enumerated() where client.staysAt != run.killed {
      if client.writes == run.writes[number] {
        failSlowness("replica \(client.staysAt) served no write")
      } else if client.answers - client.writes == run.reads[number] {
        failSlowness("replica \(client.staysAt) served no read")
      }
    }
  }

  private func checkPlacement() {
    guard let run = slownessRun, run.slowness.victim != .all, run.slowness.megabitsPerSecond == nil,
      let leader = establishedLeader?.id, run.victims.contains(leader)
    else { return }
    failSlowness("slow replica \(leader) still leads")
  }

  private func killLeader() {
    guard let run = slownessRun, let leader = establishedLeader else {
      return failSlowness("no leader")
    }
    let isSilent = random.chance(40)
    trace("leader \(leader.id) is killed" + (isSilent ? " silently" : ""))
    slownessRun?.killed = leader.id
    crash(leader, losesPower: true, restartingIn: (3_600 * Self.second)...(3_600 * Self.second))
    for other in ids where other != leader.id && !isSilent {
      for carriesEntries in [false, true] {
        let delay = arrival(
          .init(from: leader.id, to: other, carriesEntries: carriesEntries), bytes: 0)
        schedule(.input(other, .connectionLost(leader.id), life: nil), in: delay)
      }
    }
    // Lease reads delay every failover like a silent one.
    var limit = isSilent || readsByLease ? Self.second : Self.second / 5
    let fast = ids.count { $0 != leader.id && !run.victims.contains($0) }
    if fast <= ids.count / 2 || run.victims.contains(leader.id) {
      limit = run.slowness.failoverTime
    }
    enter(.failover, for: limit)
    restartClients()
  }

  private func endSlowness() {
    guard let killed = slownessRun?.killed else { return }
    slownessRun?.victims = []
    slownessRun?.killed = 0
    start(replica(killed))
    enter(.recovering, for: 45 * Self.second)
  }

  private func silenceLeader() {
    guard let leader = establishedLeader else { return failSlowness("no leader") }
    network.isolate(leader.id, among: ids)
    enter(.silence, for: Self.second)
    restartClients()
  }

  /// Has each client give up its operation and begin a write.
  private func restartClients() {
    for client in clients.indices {
      clients[client].operation = nil
      clients[client].writesNext = true
      act(client)
    }
  }

  // MARK: Hooks

  func noteWrite(requestID: UInt64) {
    guard let failure = slownessRun?.failure, requestID > failure.requestID else { return }
    slownessRun?.hasResumed = true
  }

  func noteFailure(of attempt: SimulatedClient.Attempt, _ reason: String) {
    guard slownessRun?.stage == .steady || slownessRun?.stage == .steadyAgain else { return }
    failSlowness("a request to replica \(clients[attempt.client].replica) failed: \(reason)")
  }

  /// The duration of a sync, if the replica's disk is slow.
  func lastingSync(of id: ReplicaID) -> Int? {
    guard let run = slownessRun, run.victims.contains(id), run.slowness.sync > 0 else { return nil }
    return run.slowness.sync + random.next(in: 0...(run.slowness.sync / 20))
  }

  // MARK: Connections

  /// The delay of a message on a TCP connection, which loses and reorders nothing.
  func orderedArrivals(of message: OutgoingMessage, from id: ReplicaID) -> [Int] {
    guard !network.isCut(from: id, to: message.to) else { return [] }
    let connection = SlownessRun.Connection(
      from: id, to: message.to,
      carriesEntries: message.message.carriesEntries || slownessRun?.slowness.hasOneQueue == true)
    return [arrival(connection, bytes: Self.entryBytes(of: message.message))]
  }

  private func arrival(_ connection: SlownessRun.Connection, bytes: Int) -> Int {
    guard let slowness = slownessRun?.slowness else { return 0 }
    let isSlow = slownessRun?.isSlow(connection) == true
    let previous = slownessRun?.connections[connection] ?? (0, 0)
    let begun = max(now, previous.transmitted)
    let transmitted = begun + (isSlow ? slowness.transmissionTime(bytes: bytes) : 0)
    let delay = (isSlow ? slowness.roundTrip / 2 : 0) + random.next(in: network.weather.delay)
    let delivered = max(previous.delivered + 1, transmitted + delay)
    slownessRun?.connections[connection] = (transmitted, delivered)
    // As `PeerFrameHandler` reports the parts of a large frame.
    for time in stride(from: begun + 5 * Self.tick, to: transmitted, by: 5 * Self.tick) {
      let input = SimulatedReplica.Input.bytesArrived(from: connection.from)
      schedule(.input(connection.to, input, life: nil), in: time + delay - now)
    }
    return delivered - now
  }

  private static func entryBytes(of message: PeerMessage) -> Int {
    switch message {
    case .propose(let payloads): return payloads.reduce(0) { $0 + $1.count }
    case .raft(let message):
      guard case .append(_, _, let entries, _) = message.body else { return 0 }
      return entries.reduce(0) { $0 + $1.payload.count }
    default: return 0
    }
  }
}
