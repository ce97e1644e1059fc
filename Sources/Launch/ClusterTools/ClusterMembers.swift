import ClusterMessages
import JSONDocument
import KubernetesClient

/// Why the members were not changed.
public struct MemberChangeError: Error, CustomStringConvertible {
  public var description: String
}

extension ClusterStatus {
  /// What the leader says a server is: voter, learner, leaving, none; `nil`: unknown.
  public func member(_ id: Int) -> String? {
    leader?.answer?.members?
      .first { $0.id == Int64(id) }?.member
  }

  /// The members as the leader knows them, in a line.
  public var membersLine: String {
    let members = leader?.answer?.members ?? []
    return members.map { member in
      "\(member.id ?? 0) \(member.member ?? "?")"
    }.joined(separator: ", ")
  }
}

extension ClusterClients {
  /// Sends a request to the leader. Returns the members as they are then.
  public func changeMembers(_ request: JSONValue) async throws -> String {
    _ = try await askLeader(request)
    return "members: " + (await status()).membersLine
  }

  /// Forgets the history before a revision. Returns the oldest that can be read then.
  public func compact(_ request: JSONValue) async throws -> Int64 {
    let answer = try await askLeader(request)
    guard let oldest = answer["oldestRevision"]?.intValue else {
      throw MemberChangeError(description: "the server does not support compaction; upgrade it")
    }
    return oldest
  }

  private func askLeader(_ request: JSONValue) async throws -> JSONValue {
    var reason = "no leader: a quorum of replicas is unreachable"
    // The leader may be about to change, to complete another change, or to let go of a server that leaves, which
    // takes five seconds.
    var (attempts, limit) = (0, 16)
    while attempts < limit {
      attempts += 1
      let status = await status()
      // An election and a write at the measured speed, in pauses of 500 ms.
      limit = max(limit, 16 + min(120, 3 * status.slowestWriteMilliseconds / 500))
      guard let leader = status.leader,
        let server = servers.first(where: { $0.id == leader.id })
      else {
        try await Task.sleep(for: .milliseconds(500))
        continue
      }
      let answer = try await server.post(.members, request)
      let body = try? JSONValue(parsing: answer.body)
      if answer.status == 200, let body { return body }
      reason = body?["message"]?.stringValue ?? "server \(leader.id) returned \(answer.status)"
      guard answer.status == 503 else { break }
      try await Task.sleep(for: .milliseconds(500))
    }
    throw MemberChangeError(description: reason)
  }

  /// Asks until it is so; prints what changes.
  public func waitForMembers(
    seconds: Int, _ what: String, _ isReached: (ClusterStatus) -> (Bool, String)
  ) async throws {
    let deadline = ContinuousClock.now + .seconds(seconds)
    var shown = ""
    while true {
      let (reached, state) = isReached(await status())
      if state != shown {
        print("\(what): \(state)")
        shown = state
      }
      if reached { return }
      guard ContinuousClock.now < deadline else {
        if seconds == 0 { return }
        throw MemberChangeError(
          description:
            "\(what) is \(state) after \(seconds) seconds; the change continues in the background, see "
            + "taffrail status")
      }
      try await Task.sleep(for: .milliseconds(250))
    }
  }
}
