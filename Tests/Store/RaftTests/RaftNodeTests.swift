import Testing

@testable import Raft

@Suite struct RaftNodeTests {
  private func node(
    _ id: ReplicaID = 1, peers: [ReplicaID] = [1, 2, 3], term: Term = 0, vote: ReplicaID = 0,
    commit: LogIndex = 0, terms: [Term] = [],
    _ adjust: (inout RaftConfiguration) -> Void = { _ in }
  ) -> RaftNode {
    var configuration = RaftConfiguration(id: id, peers: peers)
    adjust(&configuration)
    return RaftNode(
      configuration: configuration,
      hardState: HardState(term: max(term, terms.last ?? 0), vote: vote, commit: commit),
      snapshotIndex: 0, snapshotTerm: 0, entries: entries(from: 1, terms: terms), applied: 0)
  }

  /// Makes `node` the leader of the next term, with 2's vote, and its disk up to date.
  private func elect(_ node: inout RaftNode) -> RaftActions {
    node.campaign()
    let next = node.status.term + 1
    node.step(Message(from: 2, to: 1, term: next, body: .preVoteResponse(granted: true)))
    node.step(Message(from: 2, to: 1, term: next, body: .voteResponse(granted: true)))
    #expect(node.status.role == .leader)
    let actions = node.takeActions()
    if let last = actions.entries.last { node.persisted(index: last.index, term: last.term) }
    return actions
  }

  private func accept(_ node: inout RaftNode, from peer: ReplicaID = 2, _ index: LogIndex) {
    node.step(
      Message(
        from: peer, to: 1, term: node.status.term,
        body: .appendResponse(rejected: false, index: index, hintIndex: 0, hintTerm: 0)))
  }

  /// Raft, figure 8 (c): an entry of an earlier term is on a majority, and yet not committed.
  @Test func oldTermsAreNotCommittedByCounting() {
    var node = node(term: 3, commit: 1, terms: [1, 2])
    _ = elect(&node)
    accept(&node, 2)
    #expect(node.status.commit == 1)
    accept(&node, 3)
    #expect(node.status.commit == 3)
  }

  /// An answer that was overtaken says nothing about what is sent next: taken for the probe's own, it
  /// would open the window to a follower that refuses all of it, once for each such answer.
  @Test func anOvertakenAcceptanceOpensNoWindow() {
    var node = node { $0.maximumAppendBytes = 1 }
    _ = elect(&node)
    func appends(_ actions: RaftActions) -> [LogIndex] {
      actions.messages.filter { $0.to == 2 }.compactMap { message in
        guard case .append(let previous, _, _, _) = message.body else { return nil }
        return previous
      }
    }
    accept(&node, 1)
    _ = node.takeActions()
    _ = node.propose((0..<10).map { [$0] })
    #expect(appends(node.takeActions()) == Array(1...10))
    // The first of them was lost, so what comes after it is refused.
    for index in 2...4 as ClosedRange<LogIndex> {
      node.step(
        Message(
          from: 2, to: 1, term: node.status.term,
          body: .appendResponse(rejected: true, index: index, hintIndex: 1, hintTerm: 1)))
      #expect(appends(node.takeActions()) == (index == 2 ? [1] : []))
    }
    for _ in 0..<3 {
      accept(&node, 1)
      #expect(appends(node.takeActions()) == [])
    }
    accept(&node, 2)
    #expect(appends(node.takeActions()) == [2])
    accept(&node, 3)
    #expect(appends(node.takeActions()) == [3, 4])
  }

  /// The leader that goes may be the only one with the entry that says so, and so have a better log than
  /// those who still need its vote (dissertation §4.2.2).
  @Test(arguments: [2, 3] as [LogIndex])
  func whoIsBeingRemovedStandsUntilThatIsCommitted(commit: LogIndex) {
    var joint = Membership(voters: [2, 3])
    joint.outgoing = [1, 2, 3]
    let memberships: [Membership?] = [nil, joint, joint.leavingJoint]
    let entries = memberships.enumerated().map { offset, membership in
      LogEntry(
        term: 1, index: UInt64(offset + 1), kind: membership == nil ? .empty : .membership,
        payload: membership?.encoded ?? [])
    }
    var node = RaftNode(
      configuration: RaftConfiguration(id: 1, peers: [1, 2, 3]),
      hardState: HardState(term: 1, vote: 1, commit: commit), snapshotIndex: 0, snapshotTerm: 0,
      entries: entries, applied: 0)
    #expect(!node.isVoter)
    node.campaign()
    let asked = node.takeActions().messages.map(\.to)
    guard commit == 2 else {
      #expect(asked == [])
      return
    }
    #expect(asked == [2, 3])
    // Its own vote counts for nothing.
    node.step(Message(from: 2, to: 1, term: 2, body: .preVoteResponse(granted: true)))
    #expect(node.status.role == .preCandidate)
    node.step(Message(from: 3, to: 1, term: 2, body: .preVoteResponse(granted: true)))
    #expect(node.status.role == .candidate)
    node.step(Message(from: 2, to: 1, term: 2, body: .voteResponse(granted: true)))
    #expect(node.status.role == .candidate)
    node.step(Message(from: 3, to: 1, term: 2, body: .voteResponse(granted: true)))
    #expect(node.status.role == .leader)
  }

  /// While voters change, one majority is not enough; with that rule switched off it would be.
  @Test(arguments: [false, true])
  func aChangeOfVotersNeedsBothMajorities(ruleIsOff: Bool) {
    var node = node { if ruleIsOff { $0 = $0.mutated(by: .forgetsOutgoing) } }
    _ = elect(&node)
    accept(&node, 1)
    var joint = Membership(voters: [1, 4, 5])
    joint.outgoing = [1, 2, 3]
    #expect(node.propose(joint)?.index == 2)
    if let last = node.takeActions().entries.last {
      node.persisted(index: last.index, term: last.term)
    }
    accept(&node, from: 4, 2)
    #expect(node.status.commit == (ruleIsOff ? 2 : 1))
    accept(&node, from: 2, 2)
    #expect(node.status.commit == 2)
  }

  @Test func requestsForVotesLeaveAfterTheSync() {
    var node = node()
    node.campaign()
    var actions = node.takeActions()
    #expect(actions.hardState == nil)
    #expect(actions.messages.count == 2)
    node.step(Message(from: 2, to: 1, term: 1, body: .preVoteResponse(granted: true)))
    actions = node.takeActions()
    #expect(actions.hardState == HardState(term: 1, vote: 1, commit: 0))
    #expect(actions.messages.isEmpty)
    #expect(actions.messagesAfterPersist.count == 2)
  }

  struct VoteCase: Sendable, CustomTestStringConvertible {
    var name: String
    var term: Term = 2
    var vote: ReplicaID = 0
    var terms: [Term] = [1, 2]
    var asked: (term: Term, lastIndex: LogIndex, lastTerm: Term)
    var granted: Bool
    var testDescription: String { name }
  }

  @Test(arguments: [
    VoteCase(name: "equal log", asked: (3, 2, 2), granted: true),
    VoteCase(name: "longer log", asked: (3, 3, 2), granted: true),
    VoteCase(name: "later last term beats length", asked: (3, 1, 3), granted: true),
    VoteCase(name: "shorter log", asked: (3, 1, 2), granted: false),
    VoteCase(name: "earlier last term", asked: (3, 9, 1), granted: false),
    VoteCase(name: "voted for another in this term", vote: 3, asked: (2, 9, 2), granted: false),
    VoteCase(name: "asked again", vote: 2, asked: (2, 9, 2), granted: true),
    VoteCase(name: "a new term frees the vote", vote: 3, asked: (3, 9, 2), granted: true),
    VoteCase(name: "an earlier term", asked: (1, 9, 9), granted: false),
  ])
  func votes(_ table: VoteCase) {
    var node = node(term: table.term, vote: table.vote, terms: table.terms)
    node.step(
      Message(
        from: 2, to: 1, term: table.asked.term,
        body: .requestVote(
          lastIndex: table.asked.lastIndex, lastTerm: table.asked.lastTerm, transfer: false)))
    let actions = node.takeActions()
    #expect(actions.messages.isEmpty)
    #expect(actions.messagesAfterPersist.map(\.body) == [.voteResponse(granted: table.granted)])
    if table.granted && table.vote != 2 { #expect(actions.hardState?.vote == 2) }
  }

  @Test func aFollowerWithALeaderIgnoresVotesUnlessHandedOver() {
    var node = node()
    node.step(Message(from: 2, to: 1, term: 1, body: .heartbeat(commit: 0, readContext: 0)))
    _ = node.takeActions()
    let plain = Message.Body.requestVote(lastIndex: 5, lastTerm: 1, transfer: false)
    node.step(Message(from: 3, to: 1, term: 2, body: plain))
    node.step(Message(from: 3, to: 1, term: 2, body: .preVote(lastIndex: 5, lastTerm: 1)))
    #expect(node.takeActions().isEmpty)
    #expect(node.status.term == 1)
    let handedOver = Message.Body.requestVote(lastIndex: 5, lastTerm: 1, transfer: true)
    node.step(Message(from: 3, to: 1, term: 2, body: handedOver))
    #expect(node.takeActions().messagesAfterPersist.map(\.body) == [.voteResponse(granted: true)])
  }

  @Test func nothingAPeerSaysStopsTheProcess() {
    let bodies: [Message.Body] = [
      .append(previousIndex: .max, previousTerm: 1, entries: [], commit: .max),
      .append(previousIndex: 7, previousTerm: 9, entries: [], commit: 1),
      .append(
        previousIndex: 0, previousTerm: 0, entries: entries(from: 5, terms: [1]), commit: .max),
      .append(
        previousIndex: 1, previousTerm: 1, entries: entries(from: 2, terms: [2, 1]), commit: 9),
      .append(
        previousIndex: 2, previousTerm: 2, entries: entries(from: 3, terms: [.max]), commit: 0),
      .appendResponse(rejected: false, index: .max, hintIndex: .max, hintTerm: .max),
      .appendResponse(rejected: true, index: .max, hintIndex: .max, hintTerm: .max),
      .appendResponse(rejected: true, index: 2, hintIndex: .max, hintTerm: .max),
      .appendResponse(rejected: true, index: 0, hintIndex: 0, hintTerm: 0),
      .heartbeat(commit: .max, readContext: .max), .heartbeatResponse(readContext: .max),
      .snapshot(index: .max, term: .max), .readIndex(context: .max),
      .readIndexResponse(context: 1, index: .max), .preVote(lastIndex: .max, lastTerm: .max),
      .preVoteResponse(granted: true), .voteResponse(granted: true), .timeoutNow,
      .requestVote(lastIndex: .max, lastTerm: .max, transfer: true),
    ]
    for leads in [false, true] {
      for body in bodies {
        for term in [0, 1, 2, 3, 4, Term.max] {
          for from: ReplicaID in [0, 1, 2, 99] {
            var node = node(term: 2, commit: 1, terms: [1, 2])
            if leads { _ = elect(&node) }
            let before = node.status
            node.step(Message(from: from, to: 1, term: term, body: body))
            _ = node.takeActions()
            for _ in 0..<50 { node.tick() }
            _ = node.takeActions()
            // 99 may lead: a member that this replica does not know of yet.
            if from < 2 { #expect(node.status.commit == before.commit) }
            #expect(node.status.commit >= before.commit)
            #expect(node.status.commit <= node.status.lastIndex)
          }
        }
      }
    }
  }

  /// The entries of each append that goes to `peer`.
  private static func appends(to peer: ReplicaID, _ actions: RaftActions) -> [[LogEntry]] {
    actions.messages.filter { $0.to == peer }.compactMap {
      guard case .append(_, _, let entries, _) = $0.body else { return nil }
      return entries
    }
  }

  @Test func appendsAreCutAndBounded() {
    var node = node {
      $0.maximumAppendBytes = 10
      $0.maximumInFlightAppends = 3
    }
    _ = elect(&node)
    accept(&node, 1)
    _ = node.takeActions()
    #expect(node.propose(Array(repeating: Array(repeating: 1, count: 5), count: 10)) != nil)
    func appends(_ actions: RaftActions) -> [Int] { Self.appends(to: 2, actions).map(\.count) }
    #expect(appends(node.takeActions()) == [2, 2, 2])
    #expect(appends(node.takeActions()) == [])
    accept(&node, 5)
    #expect(appends(node.takeActions()) == [2, 2])
  }

  /// However few the appends: a follower on a slow link costs no more memory than that.
  @Test func bytesOnTheirWayAreBounded() {
    var node = node {
      $0.maximumAppendBytes = 1_000
      $0.maximumInFlightBytes = 3_000
    }
    _ = elect(&node)
    accept(&node, 1)
    _ = node.takeActions()
    #expect(node.propose(Array(repeating: Array(repeating: 1, count: 900), count: 10)) != nil)
    func last(_ actions: RaftActions) -> LogIndex? {
      Self.appends(to: 2, actions).last?.last?.index
    }
    #expect(last(node.takeActions()) == 5)
    #expect((3_000..<4_000).contains(node.bytesInFlight(to: 2)))
    #expect(last(node.takeActions()) == nil)
    accept(&node, 3)
    #expect(last(node.takeActions()) == 7)
    accept(&node, 7)
    #expect(node.bytesInFlight(to: 2) == 0)
    #expect(last(node.takeActions()) == 11)
    // What is sent anew is not counted twice.
    node.connectionLost(to: 2)
    #expect(node.bytesInFlight(to: 2) == 0)
  }

  @Test func proposalsAreRefusedWhenTooMuchWaits() {
    var node = node { $0.maximumUnappliedBytes = 1_000 }
    _ = elect(&node)
    #expect(node.propose([Array(repeating: 1, count: 900)]) != nil)
    #expect(node.propose([[1]]) == nil)
    let entries = node.takeActions().entries
    #expect(entries.map(\.index) == [2])
    node.persisted(index: 2, term: 1)
    accept(&node, 2)
    #expect(node.takeActions().committed.map(\.index) == [1, 2])
    node.applied(to: 2)
    #expect(node.propose([[1]])?.firstIndex == 3)
  }

  @Test func quietTicksDoNothingUntilTheLast() {
    var node = node { $0.heartbeatTicks = 4 }
    func passQuietTicks() {
      for _ in 1..<node.quietTicks {
        node.tick()
        #expect(node.takeActions().isEmpty)
      }
      #expect(node.quietTicks == 1)
      node.tick()
      #expect(!node.takeActions().isEmpty)
    }
    // It stands for election.
    passQuietTicks()
    _ = elect(&node)
    accept(&node, 1)
    _ = node.takeActions()
    #expect(node.status.role == .leader)
    // It sends heartbeats.
    passQuietTicks()
    passQuietTicks()
  }

  @Test func aLeaderWhoseDiskStandsStillHandsOver() {
    var node = node()
    _ = elect(&node)
    accept(&node, 1)
    _ = node.propose([[1]])
    _ = node.takeActions()
    for peer in ReplicaID(2)...3 { accept(&node, from: peer, 2) }
    var bodies: [Message.Body] = []
    for _ in 0..<40 where !bodies.contains(.timeoutNow) {
      node.tick()
      node.step(Message(from: 2, to: 1, term: 1, body: .heartbeatResponse(readContext: 0)))
      bodies += node.takeActions().messages.filter { $0.to == 2 }.map(\.body)
    }
    #expect(node.propose([[2]]) == nil)
    #expect(bodies.contains(.timeoutNow))
  }

  @Test func aStateMustBeAnnouncedInItsTerm() {
    var node = node(term: 1, terms: [1])
    node.step(Message(from: 2, to: 1, term: 2, body: .snapshot(index: 8, term: 2)))
    #expect(node.accepts(snapshotIndex: 9))
    #expect(node.takeActions().hardState?.term == 2)
    node.restore(snapshotIndex: 9, snapshotTerm: 2)
    #expect(node.status.applied == 9 && node.status.commit == 9 && node.status.lastIndex == 9)
    #expect(!node.accepts(snapshotIndex: 9))
  }

  @Test func timeoutsDifferBetweenReplicasAndStarts() {
    func ticksToCampaign(_ id: ReplicaID, seed: UInt64) -> Int {
      var node = node(id) { $0.seed = seed }
      var ticks = 0
      while node.status.role == .follower {
        node.tick()
        ticks += 1
      }
      return ticks
    }
    let timeouts = (0..<40).map { ticksToCampaign(1, seed: $0) }
    #expect(timeouts.allSatisfy { (10..<20).contains($0) })
    #expect(Set(timeouts).count > 5)
    #expect(ticksToCampaign(1, seed: 4) == ticksToCampaign(1, seed: 4))
  }
}
