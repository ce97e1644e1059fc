import Keyspace
import Raft

/// A change of the members whose caller waits.
struct PendingChange: Sendable {
  var id: UInt64
  var index: LogIndex
  var term: Term
}

/// How the members change: what an operator asks for, and what follows from it by itself.
extension ReplicaCore {
  static let settleTicks = 5
  /// Entries by which a learner may be behind and count as having the log.
  private static let caughtUpEntries: LogIndex = 256

  /// Whether `tickMembership` has nothing to propose, however far the learners catch up.
  var isMembershipSettled: Bool {
    let membership = raft.membership
    return (membership.isRecorded || !configuration.recordsMembership) && membership.leaving.isEmpty
      && membership.successor(isCaughtUp: { _ in true }) == nil
  }

  /// Leader: gives votes to those who have the log, and parts with those who were removed.
  mutating func tickMembership() {
    guard raft.role == .leader else {
      leavingSince = [:]
      return
    }
    guard now.isMultiple(of: Self.settleTicks), raft.canChangeMembership else { return }
    if configuration.recordsMembership, !raft.membership.isRecorded {
      var first = raft.membership
      first.isRecorded = true
      _ = raft.propose(first)
      return
    }
    let next = raft.membership.successor(
      isCaughtUp: { raft.isCaughtUp($0, within: Self.caughtUpEntries) })
    if let next = next ?? parted() { _ = raft.propose(next) }
  }

  /// Whoever was removed receives the log until all that it was asked for before is answered there, or
  /// has failed for its age; one that is not heard from has nothing to answer.
  private mutating func parted() -> Membership? {
    let leaving = raft.membership.leaving
    guard !leaving.isEmpty else {
      leavingSince = [:]
      return nil
    }
    let active = Set(raft.status.peers.filter(\.recentlyActive).map(\.id))
    var gone: [ReplicaID] = []
    for server in leaving {
      let since = leavingSince[server] ?? now
      leavingSince[server] = since
      let patience =
        active.contains(server)
        ? configuration.deadlineTicks : 2 * configuration.raft.electionTicks
      if now - since >= patience { gone.append(server) }
    }
    leavingSince = leavingSince.filter { leaving.contains($0.key) }
    return gone.isEmpty ? nil : raft.membership.parting(with: gone)
  }

  /// An operator wants the members changed; this replica must lead. Answered when the change is
  /// committed; a new voter has its vote some time after, when it has the log.
  public mutating func changeMembership(id: UInt64, _ change: MembershipChange) {
    func refuse(_ error: StoreError) {
      actions.changes.append(.init(id: id, result: .failure(error)))
    }
    guard raft.role == .leader else {
      let leader = raft.leader
      return refuse(
        .unavailable(leader == 0 ? "no known leader; try again" : "replica \(leader) is the leader; send the request there"))
    }
    let next: Membership
    do { next = try raft.membership.applying(change) } catch {
      return refuse(
        error.isPassing ? .unavailable(error.description) : .invalid(error.description))
    }
    // Who can be reached changes from one moment to the next: the same request may do later.
    if let reason = loss(next) { return refuse(.unavailable(reason)) }
    guard raft.canChangeMembership, let position = raft.propose(next) else {
      return refuse(.unavailable("another membership change is in progress; try again"))
    }
    changes.append(PendingChange(id: id, index: position.index, term: position.term))
  }

  /// Why the voters that would be left could not go on, if so.
  private func loss(_ next: Membership) -> String? {
    guard next.voters != raft.membership.voters else { return nil }
    let active = Set(
      raft.status.peers.filter { $0.recentlyActive || $0.id == configuration.raft.id }.map(\.id))
    let count = next.voters.count(where: active.contains)
    guard count <= next.voters.count / 2 else { return nil }
    return "only \(count) of the \(next.voters.count) remaining voters are reachable, "
      + "which is not a quorum; restore the others first"
  }

  mutating func completeChanges(_ entry: LogEntry, _ membership: Membership) {
    for change in changes where change.index <= entry.index {
      let isItself = change.index == entry.index && change.term == entry.term
      actions.changes.append(
        .init(
          id: change.id,
          result: isItself
            ? .success(membership)
            : .failure(.unavailable("the leader changed; run `taffrail status` to see if the change applied"))
        ))
    }
    changes.removeAll { $0.index <= entry.index }
  }

  mutating func failChanges(_ error: StoreError) {
    for change in changes {
      actions.changes.append(.init(id: change.id, result: .failure(error)))
    }
    changes = []
  }

  /// A leader that has lost its office does not know what becomes of its changes.
  mutating func showMembership() {
    if raft.role != .leader, !changes.isEmpty {
      // A leader that removes itself steps down at the commit, which may precede its own write.
      for change in changes where change.term == raft.term && change.index <= raft.commit {
        actions.changes.append(.init(id: change.id, result: .success(raft.membership)))
        changes.removeAll { $0.id == change.id }
      }
      failChanges(.unavailable("the leader changed; run `taffrail status` to see if the change applied"))
    }
    guard raft.membership != shownMembership else { return }
    shownMembership = raft.membership
    actions.membership = shownMembership
  }
}
