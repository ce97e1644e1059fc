import TestSupport

@testable import KubernetesClient

/// Runs `LeaseCandidate`s in the loop of `LeaderElector`, on a store with a latency per server.
///
/// Each holder also starts one fenced write after another. Times are milliseconds.
struct LeaseSimulation {
  /// The latencies that one server sees.
  struct Speed {
    /// From the start of a write to its commit.
    var commit: ClosedRange<Int64>
    /// From the commit to the response.
    var response: ClosedRange<Int64>
    var read: ClosedRange<Int64>

    var longestWrite: Int64 { commit.upperBound + response.upperBound }
  }

  private enum Event {
    case round(Int)
    case read(began: Int64, isRelease: Bool)
    case decide(LeaseRecord?, began: Int64, isRelease: Bool)
    case commit(LeaseRecord, over: LeaseRecord?, began: Int64)
    case written(LeaseRecord?, began: Int64, isRelease: Bool)
    case probed(began: Int64)
    case work
    case workCommits(fence: Int, term: String)
    case workEnds(isFenced: Bool, fence: Int)
  }

  struct Server {
    var core: LeaseCandidate
    var speed: Speed
    var isAlive: Bool = true
    /// The end of a pause of the process.
    var resumesAt: Int64 = 0
    var term: (fence: Int, acquireTime: String, validUntil: Int64)?
    var hasTermEnded: Bool = false
    var written: LeaseRecord?
    var deaths: [String: Int64] = [:]
    var round: Int = 0
    var isWaiting: Bool = true
    var wasWoken: Bool = false
  }

  private static let nanoseconds: Int64 = 1_000_000

  var servers: [Server]
  private(set) var now: Int64 = 0
  private(set) var lease: LeaseRecord?
  /// The time of each acquisition.
  private(set) var acquisitions: [Int64] = []
  /// The time at which each fenced write succeeded.
  private(set) var successes: [Int64] = []
  /// The number of writes that committed outside their term.
  private(set) var strayWrites: Int = 0
  private(set) var probes: Int = 0
  private var revision: Int = 0
  private var fence: Int = 0
  private var random: SplitMix64
  /// Ordered by time, the latest first.
  private var events: [(time: Int64, server: Int, event: Event)] = []

  init(speeds: [Speed], seed: UInt64) {
    random = SplitMix64(seed: seed)
    servers = speeds.enumerated().map { index, speed in
      let core = LeaseCandidate(
        identity: "\(index)", leaseDurationSeconds: 3, renewMilliseconds: 1_000,
        renewDeadlineMilliseconds: 10_000)
      return Server(core: core, speed: speed)
    }
    for index in servers.indices {
      schedule(.round(0), on: index, after: 0...1_000)
      schedule(.work, on: index, after: 0...1_000)
    }
  }

  var holder: Int? { lease.flatMap { Int($0.holder) } }

  mutating func run(seconds: Int64) {
    let end = now + seconds * 1_000
    while let next = events.last, next.time <= end {
      events.removeLast()
      now = next.time
      handle(next.event, on: next.server)
    }
    now = end
  }

  /// Stops a server. Its pending writes still commit.
  mutating func kill(_ dead: Int, isReported: Bool) {
    servers[dead].isAlive = false
    for index in servers.indices where isReported {
      servers[index].deaths["\(dead)"] = clock
      wake(index)
    }
  }

  /// Returns the longest time without a successful fenced write since `start`.
  func longestStall(since start: Int64) -> Int64 {
    let times = [start] + successes.filter { $0 > start } + [now]
    return zip(times, times.dropFirst()).map { $1 - $0 }.max() ?? 0
  }

  private var clock: Int64 { now * Self.nanoseconds }

  private mutating func schedule(_ event: Event, on server: Int, after delay: ClosedRange<Int64>) {
    let time = now + Int64.random(in: delay, using: &random)
    let position = events.firstIndex { $0.time <= time } ?? events.count
    events.insert((time, server, event), at: position)
  }

  private mutating func wake(_ index: Int) {
    servers[index].wasWoken = true
    if servers[index].isWaiting { schedule(.round(servers[index].round), on: index, after: 0...0) }
  }

  private mutating func handle(_ event: Event, on index: Int) {
    let speed = servers[index].speed
    switch event {
    case .commit(var record, let old, let began):
      let isCurrent = old?.resourceVersion == lease?.resourceVersion
      if isCurrent {
        revision += 1
        record.resourceVersion = "\(revision)"
        record.isFenced = true
        if record.holder != lease?.holder || record.acquireTime != lease?.acquireTime {
          fence = revision
          if !record.holder.isEmpty { acquisitions.append(now) }
          for other in servers.indices { wake(other) }
        }
        lease = record
      }
      let response = Event.written(
        isCurrent ? record : nil, began: began, isRelease: record.holder.isEmpty)
      schedule(response, on: index, after: speed.response)
    case .workCommits(let token, let term):
      if token == fence, holder != index || lease?.acquireTime != term { strayWrites += 1 }
      schedule(.workEnds(isFenced: token != fence, fence: token), on: index, after: speed.response)
    case _ where !servers[index].isAlive: break
    case _ where now < servers[index].resumesAt:
      let rest = servers[index].resumesAt - now
      schedule(event, on: index, after: rest...rest + 5)
    case .round(let round):
      if servers[index].isWaiting, round == servers[index].round { beginRound(on: index) }
    case .read(let began, let isRelease):
      let half = speed.read.lowerBound / 2...speed.read.upperBound / 2
      schedule(.decide(lease, began: began, isRelease: isRelease), on: index, after: half)
    case .decide(let found, let began, isRelease: false): decide(found, began: began, on: index)
    case .decide(let found, let began, isRelease: true):
      guard let record = servers[index].core.release(found, now: clock) else {
        return standBy(index)
      }
      schedule(.commit(record, over: found, began: began), on: index, after: speed.commit)
    case .written(_, _, isRelease: true): standBy(index)
    case .written(nil, _, _): beginRound(on: index)
    case .written(let record?, let began, _):
      let validUntil = servers[index].core.wrote(record, now: clock)
      let token = servers[index].term?.fence ?? Int(record.resourceVersion) ?? 0
      servers[index].term = (token, record.acquireTime, validUntil ?? 0)
      servers[index].written = record
      if validUntil == nil { endTerm(on: index) }
      endRound(began: began, on: index)
    case .probed(let began):
      probes += 1
      servers[index].core.probed(hasSucceeded: true, now: clock)
      endRound(began: began, on: index)
    case .work:
      guard let term = servers[index].term, !servers[index].hasTermEnded, clock < term.validUntil
      else { return schedule(.work, on: index, after: 400...600) }
      schedule(
        .workCommits(fence: term.fence, term: term.acquireTime), on: index, after: speed.commit)
    case .workEnds(let isFenced, let token):
      if !isFenced { successes.append(now) }
      if isFenced, servers[index].term?.fence == token { endTerm(on: index) }
      schedule(.work, on: index, after: 200...300)
    }
  }

  private mutating func beginRound(on index: Int) {
    (servers[index].isWaiting, servers[index].wasWoken) = (false, false)
    servers[index].round += 1
    if servers[index].core.keepsLease { return standBy(index) }
    let (written, isRelease) = (servers[index].written, servers[index].hasTermEnded)
    servers[index].written = nil
    if let written, !isRelease { return decide(written, began: clock, on: index) }
    let read = servers[index].speed.read
    schedule(
      .read(began: clock, isRelease: isRelease), on: index,
      after: read.lowerBound / 2...read.upperBound / 2)
  }

  private mutating func decide(_ found: LeaseRecord?, began: Int64, on index: Int) {
    let server = servers[index]
    switch servers[index].core.decide(
      on: found, began: began, now: clock, deaths: server.deaths, time: "\(now)")
    {
    case .write(let record):
      schedule(.commit(record, over: found, began: began), on: index, after: server.speed.commit)
    case .wait: endRound(began: began, on: index)
    case .probe:
      let shortest = server.speed.commit.lowerBound + server.speed.response.lowerBound
      schedule(.probed(began: began), on: index, after: shortest...server.speed.longestWrite)
    case .endTerm:
      endTerm(on: index)
      endRound(began: began, on: index)
    }
  }

  private mutating func endRound(began: Int64, on index: Int) {
    if servers[index].core.givesUp(now: clock) { endTerm(on: index) }
    let tick = 1_000 - (now + Int64(index) * 370) % 1_000
    let server = servers[index]
    let pause = server.wasWoken ? 0 : server.core.pause(began: began, now: clock, untilTick: tick)
    servers[index].isWaiting = true
    schedule(.round(server.round), on: index, after: pause...pause)
  }

  private mutating func endTerm(on index: Int) {
    servers[index].hasTermEnded = true
    wake(index)
  }

  private mutating func standBy(_ index: Int) {
    servers[index].core.standBy()
    (servers[index].term, servers[index].hasTermEnded) = (nil, false)
    beginRound(on: index)
  }
}
