import Testing

@testable import Raft

/// Raft's timers beside slow disks and links. The election timeout is 10 ticks.
@Suite struct SlownessTests {
  private static let fast: PeerSpeed = PeerSpeed(roundTrip: 0, sync: 0, commit: 0)

  private var node: RaftNode = RaftNode(
    configuration: RaftConfiguration(id: 1, peers: [1, 2, 3]), hardState: HardState(),
    snapshotIndex: 0, snapshotTerm: 0, entries: [], applied: 0)

  private mutating func receive(_ body: Message.Body, from peer: ReplicaID = 2, term: Term = 1) {
    node.step(Message(from: peer, to: 1, term: term, body: body))
  }

  /// Carries out the actions with a disk that takes `syncTicks`, and returns all messages.
  @discardableResult
  private mutating func sync(syncTicks: Int = 0) -> [Message] {
    let actions = node.takeActions()
    if actions.needsSync { node.synced(batches: 1, recentTicks: syncTicks) }
    if let last = actions.entries.last { node.persisted(index: last.index, term: last.term) }
    return actions.messages + actions.messagesAfterPersist
  }

  private mutating func stand() {
    node.campaign()
    receive(.preVoteResponse(granted: true))
  }

  private mutating func accept(_ index: LogIndex, from peer: ReplicaID) {
    receive(.appendResponse(rejected: false, index: index, hintIndex: 0, hintTerm: 0), from: peer)
  }

  private mutating func lead() {
    stand()
    sync()
    receive(.voteResponse(granted: true))
    sync()
    for peer in ReplicaID(2)...3 { accept(1, from: peer) }
    sync()
  }

  /// Ticks until the role changes, at most 1,000 times.
  private mutating func ticksInRole() -> Int {
    let role = node.role
    var ticks = 0
    while node.role == role, ticks < 1_000 {
      node.tick()
      ticks += 1
    }
    return ticks
  }

  @Test mutating func aLateVoteCounts() {
    stand()
    sync()
    #expect(ticksInRole() < 20)
    #expect(node.role == .preCandidate)
    receive(.voteResponse(granted: true))
    #expect(node.role == .leader && node.term == 1)
  }

  /// It would otherwise get a second lease in a term in which it may have handed over.
  @Test mutating func aLateVoteDoesNotReviveALeader() {
    lead()
    #expect(ticksInRole() <= 20)
    receive(.voteResponse(granted: true), from: 3)
    #expect(node.role == .follower)
  }

  @Test mutating func aVoteOnItsWayToTheDiskStopsTheTimerAndTheNextElection() {
    receive(.requestVote(lastIndex: 0, lastTerm: 0, transfer: false))
    #expect(node.takeActions().hardState?.vote == 2)
    #expect(ticksInRole() == 1_000)
    receive(.preVote(lastIndex: 0, lastTerm: 0), term: 2)
    #expect(node.takeActions().isEmpty)
    node.synced(batches: 1, recentTicks: 0)
    receive(.preVote(lastIndex: 0, lastTerm: 0), term: 2)
    #expect(sync().map(\.body) == [.preVoteResponse(granted: true)])
    #expect(ticksInRole() < 20)
  }

  @Test mutating func electionsWithoutAResultBackOff() {
    for (term, least) in zip(Term(1)..., [10, 20, 40, 80, 160, 160]) {
      node.campaign()
      receive(.preVoteResponse(granted: true), term: term)
      sync()
      #expect((least..<least + 10).contains(ticksInRole()))
    }
  }

  @Test(arguments: [(gap: 20, timeout: 40), (gap: 26, timeout: 10)])
  mutating func aLateHeartbeatLengthensTheTimeoutUnlessItEndsAnOutage(gap: Int, timeout: Int) {
    let heartbeat = Message.Body.heartbeat(commit: 0, readContext: 0)
    receive(heartbeat)
    for _ in 0..<gap { node.tick() }
    receive(heartbeat)
    #expect(node.silenceTicks(of: 2) == timeout)
    for _ in 0..<700 {
      node.tick()
      receive(heartbeat)
    }
    #expect((10..<20).contains(ticksInRole()))
  }

  @Test(arguments: [(isKnownBefore: true, timeout: 80), (isKnownBefore: false, timeout: 10)])
  mutating func aRoundTripThatMeasuredAnOutageDoesNotExcuseIt(isKnownBefore: Bool, timeout: Int) {
    let heartbeat = Message.Body.heartbeat(commit: 0, readContext: 0)
    let distant = PeerSpeed(roundTrip: 30, sync: 0, commit: 30)
    if isKnownBefore { node.setSpeed(distant, of: 2) }
    receive(heartbeat)
    for _ in 0..<40 { node.tick() }
    node.setSpeed(distant, of: 2)
    receive(heartbeat)
    node.setSpeed(Self.fast, of: 2)
    #expect(node.silenceTicks(of: 2) == timeout)
  }

  @Test mutating func arrivingBytesCountAsLifeAndPromiseNothing() {
    receive(.heartbeat(commit: 0, readContext: 0))
    sync()
    for _ in 0..<100 {
      node.tick()
      node.bytesArrived(from: 2)
      let expected = Message.Body.appendResponse(
        rejected: false, index: 0, hintIndex: 0, hintTerm: 0)
      #expect(sync().map(\.body) == [expected])
    }
    #expect(node.leader == 2)
  }

  @Test mutating func aSlowFollowerLeavesTheElectionToAFastOne() {
    receive(.heartbeat(commit: 0, readContext: 0))
    sync(syncTicks: 70)
    node.setSpeed(Self.fast, of: 3)
    node.connectionLost(to: 2)
    #expect(node.role == .follower && node.leader == 0)
    #expect((30..<40).contains(ticksInRole()))
  }

  /// Replica 2 refuses its vote. Replica 3 is fast, slow, or not measured, as after its death.
  @Test(arguments: [(0, 10..<20), (70, 1..<2), (nil, 1..<2)] as [(Int?, Range<Int>)])
  mutating func aSplitVoteWaitsOnlyForFastVoters(syncTicks: Int?, wait: Range<Int>) {
    node.setSpeed(Self.fast, of: 2)
    node.setSpeed(syncTicks.map { PeerSpeed(roundTrip: 0, sync: $0, commit: $0) }, of: 3)
    stand()
    sync()
    receive(.voteResponse(granted: false))
    #expect(wait.contains(ticksInRole()))
    #expect(node.role == .preCandidate && node.term == 1)
    receive(.voteResponse(granted: true), from: 3)
    #expect(node.role == .leader)
  }

  /// Returns the successor that a leader chooses within 300 ticks in which a write waits.
  private mutating func successor(commits: Bool, syncs: Bool, bytes: Int = 1) -> ReplicaID? {
    _ = node.propose([[UInt8](repeating: 1, count: bytes)])
    if syncs { sync() } else { _ = node.takeActions() }
    for _ in 0..<300 where node.transferee == 0 {
      for peer in ReplicaID(2)...3 { accept(commits ? 2 : 1, from: peer) }
      node.tick()
    }
    #expect(node.role == .leader)
    return node.transferee == 0 ? nil : node.transferee
  }

  @Test(
    arguments: [
      (commit: 0, expected: 3), (commit: 100, expected: nil), (commit: nil, expected: nil),
    ] as [(commit: Int?, expected: ReplicaID?)])
  mutating func aSlowLeaderHandsOverOnlyToAFasterSuccessor(commit: Int?, expected: ReplicaID?) {
    lead()
    node.setSpeed(PeerSpeed(roundTrip: 0, sync: 100, commit: 100), of: 2)
    node.setSpeed(PeerSpeed(roundTrip: 0, sync: 0, commit: commit), of: 3)
    #expect(successor(commits: true, syncs: false) == expected)
  }

  /// Peers of 0.6.0 report no speed.
  @Test(arguments: [true, false])
  mutating func withoutReportsOnlyACommitShowsAFasterSuccessor(commits: Bool) {
    lead()
    #expect((successor(commits: commits, syncs: false) != nil) == commits)
  }

  @Test(arguments: [(bytes: 1, handsOver: false), (bytes: 16 << 20, handsOver: true)])
  mutating func aFullBacklogEndsThePatienceThatPreventsFlapping(bytes: Int, handsOver: Bool) {
    lead()
    node.handover.patience.observe(500)
    #expect((successor(commits: true, syncs: false, bytes: bytes) != nil) == handsOver)
  }

  @Test mutating func aDistantLeaderHandsOver() {
    lead()
    for peer in ReplicaID(2)...3 {
      node.setSpeed(PeerSpeed(roundTrip: 40, sync: 0, commit: 1), of: peer)
    }
    #expect(successor(commits: false, syncs: true) == 2)
  }

  @Test mutating func aLargeEntryIsNotRepeatedWithEachProbe() {
    lead()
    _ = node.propose([[UInt8](repeating: 0, count: 1 << 20)])
    sync()
    receive(.appendResponse(rejected: true, index: 2, hintIndex: 1, hintTerm: 1))
    func entryCounts(_ messages: [Message]) -> [Int] {
      messages.compactMap {
        guard $0.to == 2, case .append(_, _, let entries, _) = $0.body else { return nil }
        return entries.count
      }
    }
    for _ in 0..<3 {
      #expect(entryCounts(sync()) == [0])
      receive(.heartbeatResponse(readContext: 0))
    }
    accept(1, from: 2)
    #expect(entryCounts(sync()) == [1])
  }

  @Test mutating func theWindowDoublesFromOneAfterARejection() {
    lead()
    _ = node.propose(Array(repeating: [UInt8](repeating: 0, count: 1 << 20), count: 15))
    func appendCount(_ messages: [Message]) -> Int {
      messages.count { if $0.to == 2, case .append = $0.body { true } else { false } }
    }
    #expect(appendCount(sync()) == 15)
    receive(.appendResponse(rejected: true, index: 2, hintIndex: 1, hintTerm: 1))
    #expect(appendCount(sync()) == 1)
    for (index, count) in [(1, 1), (2, 2), (4, 4), (8, 8)] as [(LogIndex, Int)] {
      accept(index, from: 2)
      #expect(appendCount(sync()) == count)
    }
  }

  @Test mutating func aLateReadIndexCounts() throws {
    receive(.heartbeat(commit: 0, readContext: 0))
    node.readIndex(context: 7)
    var names: [UInt64] = []
    for _ in 0..<100 {
      for case .readIndex(let name) in sync().map(\.body) { names.append(name) }
      node.tick()
      receive(.heartbeat(commit: 0, readContext: 0))
    }
    // After 0, 10, 30 and 70 ticks.
    #expect(names.count == 4 && Set(names).count == 1)
    receive(.readIndexResponse(context: try #require(names.first), index: 0))
    #expect(node.takeActions().reads == [.init(context: 7, index: 0)])
  }
}
