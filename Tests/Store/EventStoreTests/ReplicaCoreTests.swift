import Keyspace
import Raft
import Testing

@testable import EventStore

@Suite struct ReplicaCoreTests {
  @Test func leaderAnswersWhatItAppends() {
    var cores = Cores()
    cores.elect(1)
    cores.input(1) { $0.propose(id: 10, transaction: put("a", "1")) }
    #expect(cores.completions[1] == [.init(id: 10, result: .success(.committed(revision: 1)))])
  }

  @Test func callersOfOneRequestHaveOneResultAndTheirOwnDeadlines() {
    var cores = Cores()
    cores.elect(1)
    var request = put("a", "1")
    request.requestID = 7
    cores.input(1) { core in
      core.propose(id: 10, transaction: request)
      core.propose(id: 11, transaction: request)
    }
    #expect(
      cores.completions[1] == [
        .init(id: 10, result: .success(.committed(revision: 1))),
        .init(id: 11, result: .success(.committed(revision: 1))),
      ])
    cores.completions = [:]
    cores.unreachable = [2, 3]
    request.requestID = 8
    cores.input(1) { $0.propose(id: 12, transaction: request) }
    // Deadlines run at their full rate once the leader has stepped down.
    cores.tick(110)
    cores.input(1) { $0.propose(id: 13, transaction: request) }
    cores.tick(15)
    #expect(cores.completions[1]?.map(\.id) == [12])
    cores.unreachable = []
    cores.tick(60)
    #expect(cores.completions[1]?.map(\.id) == [12, 13])
    #expect(cores.completions[1]?.last?.result == .success(.committed(revision: 2)))
  }

  @Test func followerForwardsAndAnswersOnceItHasApplied() {
    var cores = Cores()
    cores.elect(1)
    cores.input(2) { $0.propose(id: 5, transaction: put("a", "1")) }
    #expect(cores.completions[2] == [.init(id: 5, result: .success(.committed(revision: 1)))])
    #expect(cores.completions[1] == nil || cores.completions[1]?.isEmpty == true)
    #expect(cores.cores[2]?.keyspace.revision == 1)
  }

  @Test func proposalWaitsForALeader() {
    var cores = Cores()
    cores.input(2) { $0.propose(id: 5, transaction: put("a", "1")) }
    #expect(cores.completions[2, default: []].isEmpty)
    cores.elect(3)
    #expect(cores.completions[2] == [.init(id: 5, result: .success(.committed(revision: 1)))])
  }

  @Test func lostProposalIsSentAgainToTheNextLeaderAndAppliedOnce() {
    var cores = Cores()
    cores.elect(1)
    cores.unreachable = [1]
    cores.input(2) { $0.propose(id: 5, transaction: put("a", "1")) }
    #expect(cores.completions[2, default: []].isEmpty)
    cores.input(2) { $0.connectionLost(to: 1) }
    cores.input(3) { $0.connectionLost(to: 1) }
    #expect(cores.completions[2] == [.init(id: 5, result: .success(.committed(revision: 1)))])
    // The former leader comes back with nothing of its own.
    cores.unreachable = []
    cores.tick(20)
    #expect(cores.cores[1]?.keyspace.revision == 1)
    let hashes = Set(cores.cores.values.map(\.keyspace.stateHash))
    #expect(hashes.count == 1)
  }

  @Test func lostForwardIsRepeated() {
    var cores = Cores()
    cores.elect(1)
    cores.unreachable = [2]
    cores.input(2) { $0.propose(id: 5, transaction: put("a", "1")) }
    cores.unreachable = []
    #expect(cores.completions[2, default: []].isEmpty)
    cores.tick(30)
    #expect(cores.completions[2] == [.init(id: 5, result: .success(.committed(revision: 1)))])
  }

  @Test func unansweredCallsFailAtTheirDeadline() {
    var cores = Cores()
    cores.unreachable = [1, 3]
    cores.input(2) {
      $0.propose(id: 5, transaction: put("a", "1"))
      $0.readBarrier(id: 6)
    }
    cores.tick(99)
    #expect(cores.completions[2, default: []].isEmpty)
    cores.tick(1)
    guard case .failure(.unavailable) = cores.completions[2]?.first?.result,
      case .failure(.unavailable) = cores.barriers[2]?.first?.result
    else {
      Issue.record("both should be unavailable")
      return
    }
  }

  @Test func barrierSeesWhatWasCommittedBefore() {
    var cores = Cores()
    cores.elect(1)
    cores.input(1) { $0.propose(id: 1, transaction: put("a", "1")) }
    cores.input(3) { $0.readBarrier(id: 2) }
    #expect(cores.barriers[3] == [.init(id: 2, result: .success(1))])
  }

  @Test func fullDiskRefusesLocalAndForwardedProposals() {
    var cores = Cores()
    cores.elect(1)
    // Nobody to hand over to, so it stays leader.
    cores.unreachable = [3]
    cores.input(1) { core in
      core.setRefusesProposals(true)
    }
    cores.tick(15)
    let leader = cores.cores.values.first { $0.raft.status.role == .leader }
    guard let id = leader?.configuration.raft.id else {
      Issue.record("somebody leads")
      return
    }
    cores.input(id) { $0.setRefusesProposals(true) }
    cores.tick(25)
    guard let now = cores.cores.values.first(where: { $0.raft.status.role == .leader }) else {
      Issue.record("somebody leads")
      return
    }
    let other = ReplicaID(now.configuration.raft.id == 1 ? 2 : 1)
    cores.input(other) { $0.propose(id: 7, transaction: put("a", "1")) }
    guard case .failure(.noSpace) = cores.completions[other]?.last?.result else {
      Issue.record("\(String(describing: cores.completions[other]))")
      return
    }
    // What frees space is taken.
    cores.input(other) { $0.propose(id: 9, transaction: delete("a")) }
    #expect(
      cores.completions[other]?.last == .init(id: 9, result: .success(.committed(revision: 0))))
    let compaction = put(Compaction.key.description, "1")
    cores.input(other) { $0.propose(id: 10, transaction: compaction) }
    #expect(
      cores.completions[other]?.last == .init(id: 10, result: .success(.committed(revision: 1))))
    for each in [ReplicaID(1), 2] { cores.input(each) { $0.setRefusesProposals(false) } }
    cores.input(other) { $0.propose(id: 8, transaction: put("a", "1")) }
    #expect(
      cores.completions[other]?.last == .init(id: 8, result: .success(.committed(revision: 2))))
  }

  /// Also one that was full before it was elected. Where all are, they do not go on for ever.
  @Test func aFullReplicaThatIsElectedHandsOver() {
    var cores = Cores()
    cores.input(1) { $0.setRefusesProposals(true) }
    cores.input(1) { $0.campaign() }
    #expect(cores.cores[1]?.raft.status.role == .leader)
    cores.tick(3)
    #expect(cores.cores[1]?.raft.status.role == .follower)
    for id in ReplicaID(2)...3 { cores.input(id) { $0.setRefusesProposals(true) } }
    cores.tick(30)
    let term = cores.cores[1]?.raft.status.term
    cores.tick(500)
    #expect(cores.cores[1]?.raft.status.term == term)
  }

  /// What it was asked for is answered there, also where it led; then nobody speaks with it any more.
  @Test(arguments: [ReplicaID(1), 3])
  func aRemovedReplicaAnswersForAWhile(_ removed: ReplicaID) {
    var cores = Cores()
    cores.elect(1)
    cores.input(1) { $0.changeMembership(id: 1, .remove(server: removed)) }
    #expect(cores.cores[2]?.raft.membership.voters == (1...3).filter { $0 != removed })
    #expect(cores.cores[removed]?.raft.membership.leaving == [removed])
    cores.tick(50)
    cores.input(removed) { core in
      core.propose(id: 10, transaction: put("a", "1"))
      core.readBarrier(id: 11)
    }
    #expect(
      cores.completions[removed] == [.init(id: 10, result: .success(.committed(revision: 1)))])
    #expect(cores.barriers[removed]?.map(\.id) == [11])
    cores.tick(70)
    #expect(cores.cores[2]?.raft.membership.server(removed) == nil)
    #expect(cores.cores[2]?.raft.membership.learners == [])
  }

  @Test func aLeaderWithASlowDiskReportsItsOwnRemoval() throws {
    var cores = Cores()
    cores.elect(1)
    cores.stalledDisks = [1]
    cores.input(1) { $0.changeMembership(id: 1, .remove(server: 1)) }
    #expect(cores.cores[1]?.raft.status.role == .follower)
    #expect(try cores.changes[1]?.map { try $0.result.get().voters } == [[2, 3]])
  }

  @Test func aDeposedLeaderDoesNotReportAnUncommittedChange() {
    var cores = Cores()
    cores.elect(1)
    cores.unreachable = [2, 3]
    cores.input(1) { $0.changeMembership(id: 1, .remove(server: 1)) }
    cores.tick(40)
    #expect(cores.cores[1]?.raft.status.role != .leader)
    #expect(cores.changes[1]?.map { (try? $0.result.get()) == nil } == [true])
  }

  @Test func aRemovedReplicaThatIsDeadIsNotWaitedFor() {
    var cores = Cores()
    cores.elect(1)
    cores.unreachable = [3]
    cores.input(1) { $0.changeMembership(id: 1, .remove(server: 3)) }
    #expect(cores.cores[1]?.raft.membership.leaving == [3])
    cores.tick(45)
    #expect(cores.cores[1]?.raft.membership.server(3) == nil)
  }

  /// What another caller of the same request sent may be committed yet.
  @Test func aRefusalDeniesNothingThatIsInTheLog() {
    var cores = Cores()
    cores.elect(1)
    cores.unreachable = [2, 3]
    let request = put("a", "1", requestID: 7)
    cores.input(1) { $0.propose(id: 10, transaction: request) }
    cores.input(1) { $0.setRefusesProposals(true) }
    cores.input(1) { $0.propose(id: 11, transaction: request) }
    #expect(cores.completions[1]?.map(\.id) == [10, 11])
    for completion in cores.completions[1] ?? [] {
      guard case .failure(.unavailable) = completion.result else {
        Issue.record("\(completion)")
        continue
      }
    }
  }

  @Test func pendingProposalsAreBounded() {
    var cores = Cores()
    cores.unreachable = [1, 3]
    cores.input(2) { core in
      for id in UInt64(1)...5 { core.propose(id: id, transaction: put("a/\(id)", "1")) }
    }
    #expect(cores.completions[2]?.map(\.id) == [5])
  }

  @Test func messagesInAnotherNameAreIgnored() {
    var cores = Cores()
    cores.elect(1)
    let term = cores.cores[1]?.raft.status.term ?? 0
    cores.input(1) {
      $0.receive(
        .raft(
          Message(
            from: 3, to: 1, term: term + 5, body: .heartbeat(commit: 0, readContext: 0))), from: 2)
    }
    #expect(cores.cores[1]?.raft.status.term == term)
  }

  @Test func unreadableForwardedPayloadsAreNotAppended() {
    var cores = Cores()
    cores.elect(1)
    let before = cores.cores[1]?.raft.status.lastIndex
    cores.input(1) { $0.receive(.propose([[255, 1, 2]]), from: 2) }
    #expect(cores.cores[1]?.raft.status.lastIndex == before)
  }

  @Test func invalidTransactionsAreRefusedAtOnce() {
    var cores = Cores()
    cores.elect(1)
    cores.input(1) {
      $0.propose(
        id: 1,
        transaction: Transaction(
          mutations: [], provenance: Provenance(user: "u", verb: "create"), timeMilliseconds: 1))
    }
    guard case .failure(.invalid) = cores.completions[1]?.first?.result else {
      Issue.record("\(String(describing: cores.completions[1]))")
      return
    }
  }
}
