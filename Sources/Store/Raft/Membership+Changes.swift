/// What an operator asks for.
public enum MembershipChange: Sendable, Hashable {
  /// A new server, as a learner; with `votes`, until it has the log.
  case add(server: ReplicaID, host: String, port: Int, votes: Bool)
  /// A learner becomes a voter as soon as it has the log.
  case promote(server: ReplicaID)
  case remove(server: ReplicaID)
  /// A new server takes the place of another one, which goes when the new one has its vote.
  case replace(server: ReplicaID, by: ReplicaID, host: String, port: Int)
  /// Changes a member's peer address. Its role and its log stay as they are. Another member may
  /// still have the address, because two that swap theirs move one after the other.
  case move(server: ReplicaID, host: String, port: Int)
}

/// Why a change can't be; says what to do.
public struct MembershipError: Error, Sendable, Hashable, CustomStringConvertible {
  public var description: String
  /// Whether the same change can be a little later.
  public var isPassing: Bool

  public init(_ description: String, isPassing: Bool = false) {
    self.description = description
    self.isPassing = isPassing
  }
}

extension Membership {
  /// The membership to append for a change; joint where voters change.
  public func applying(_ change: MembershipChange) throws(MembershipError) -> Membership {
    guard !isJoint else {
      throw MembershipError(
        "another membership change is in progress; try again", isPassing: true)
    }
    var target = self
    switch change {
    case .add(let server, let host, let port, let votes):
      try target.insert(
        Server(id: server, host: host, port: port, part: votes ? .voter : .learner))
    case .promote(let server):
      guard let index = servers.firstIndex(where: { $0.id == server }) else {
        throw unknown(server)
      }
      guard servers[index].part != .removed else { throw leaving(server) }
      guard servers[index].part == .learner else {
        throw MembershipError("server \(server) is already a voter or will be promoted automatically")
      }
      target.servers[index].part = .voter
    case .remove(let server): try target.remove(server)
    case .replace(let server, let successor, let host, let port):
      guard let replaced = self.server(server) else { throw unknown(server) }
      guard replaced.part != .removed else { throw leaving(server) }
      try target.insert(
        Server(id: successor, host: host, port: port, part: .voter, replaces: server))
    case .move(let server, let host, let port):
      guard let index = servers.firstIndex(where: { $0.id == server }) else {
        throw unknown(server)
      }
      (target.servers[index].host, target.servers[index].port) = (host, port)
    }
    return target.following(self)
  }

  private mutating func insert(_ server: Server) throws(MembershipError) {
    guard server.id > 0, server.id <= Self.maximumServer else {
      throw MembershipError("server ID \(server.id) must be 1 to 255")
    }
    if let present = self.server(server.id) {
      guard present.part != .removed else { throw leaving(server.id, isPassing: true) }
      let isElsewhere = (present.host, present.port) != (server.host, server.port)
      throw MembershipError(
        "server \(server.id) is already a member"
          + (isElsewhere
            ? ", at \(present.address); to change its address, remove it first"
            : ""))
    }
    guard servers.count < Self.maximumServers else {
      throw MembershipError("the cluster already has the maximum of \(servers.count) servers")
    }
    if let taken = servers.first(where: { $0.host == server.host && $0.port == server.port }),
      server.port != 0
    {
      guard taken.part != .removed else { throw leaving(taken.id, isPassing: true) }
      throw MembershipError("\(taken.address) is the address of server \(taken.id)")
    }
    servers.append(server)
    servers.sort { $0.id < $1.id }
    learners = (learners + [server.id]).sorted()
  }

  private mutating func remove(_ server: ReplicaID) throws(MembershipError) {
    guard let index = servers.firstIndex(where: { $0.id == server }) else { throw unknown(server) }
    guard servers[index].part != .removed else { throw leaving(server) }
    guard voters.contains(where: { $0 != server }) else {
      throw MembershipError("server \(server) is the last voter; add another one first")
    }
    takeVote(ofServerAt: index)
    for other in servers.indices where servers[other].replaces == server {
      servers[other].replaces = 0
    }
  }

  /// It goes on receiving the log for a while, to answer what it was asked for before.
  private mutating func takeVote(ofServerAt index: Int) {
    let id = servers[index].id
    servers[index].part = .removed
    voters.removeAll { $0 == id }
    learners = Set(learners + [id]).sorted()
  }

  /// - Parameter isPassing: whether the change needs no more than that it is gone.
  private func leaving(_ server: ReplicaID, isPassing: Bool = false) -> MembershipError {
    MembershipError(
      "server \(server) is being removed, which takes a few seconds"
        + (isPassing ? "; try again afterwards" : ""),
      isPassing: isPassing)
  }

  private func unknown(_ server: ReplicaID) -> MembershipError {
    let known = servers.map { String($0.id) }.joined(separator: ", ")
    return MembershipError("there is no server \(server); the members are \(known)")
  }

  /// As the entry to append after `before`.
  private func following(_ before: Membership) -> Membership {
    var next = self
    next.isRecorded = true
    if next.voters != before.voters { next.outgoing = before.voters }
    return next
  }

  /// The end of a change: the outgoing voters have no say any more.
  public var leavingJoint: Membership {
    var next = self
    next.outgoing = []
    return next
  }

  /// Those that were removed, and still receive the log.
  public var leaving: [ReplicaID] { servers.filter { $0.part == .removed }.map(\.id) }

  /// Without some of those that are leaving: nobody speaks with them any more.
  public func parting(with gone: [ReplicaID]) -> Membership {
    let parted = leaving.filter(gone.contains)
    var next = self
    next.isRecorded = true
    next.servers.removeAll { parted.contains($0.id) }
    next.learners.removeAll { parted.contains($0) }
    return next
  }

  /// What follows by itself: learners that have the log get the votes meant for them, in the place
  /// of whom they replace. `nil`: nothing.
  ///
  /// - Parameter isCaughtUp: whether a learner has the log.
  public func successor(isCaughtUp: (ReplicaID) -> Bool) -> Membership? {
    guard !isJoint else { return nil }
    for (index, server) in servers.enumerated()
    where server.part == .voter && learners.contains(server.id) && isCaughtUp(server.id) {
      var target = self
      target.learners.removeAll { $0 == server.id }
      target.voters = (target.voters + [server.id]).sorted()
      target.servers[index].replaces = 0
      for other in servers.indices where servers[other].id == server.replaces {
        target.takeVote(ofServerAt: other)
      }
      return target.following(self)
    }
    return nil
  }
}
