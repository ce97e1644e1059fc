import ClusterConfiguration
import Testing

@testable import HostAgent

@Suite struct SuccessorPolicyTests {
  private static let old: ClusterIdentity = ClusterIdentity(id: 1)
  private static let restored: ClusterIdentity = ClusterIdentity(id: 2, epoch: 5)

  /// Returns one word per step.
  ///
  /// - Parameter steps: The second, and for each of three servers `o` if it responds for the old
  ///   cluster, `r` for the restored one, or `-`. An empty text stands for no known successor.
  private func transcript(
    serverID: Int? = nil, rival: ClusterIdentity? = nil, lastWrite: UInt64? = nil,
    _ steps: KeyValuePairs<Int, String>
  ) -> String {
    let servers = (1...3).compactMap { id -> ClusterView.Server? in
      var host = HostConfiguration(name: "s\(id)", address: "192.0.2.\(id)")
      host.serverID = id
      return host.server
    }
    var policy = SuccessorPolicy(cluster: Self.old, serverID: serverID, rival: rival)
    return steps.map { second, states -> String in
      guard !states.isEmpty else {
        policy.forgetSuccessor()
        return "none"
      }
      var responses: [Int: ClusterIdentity?] = [:]
      for (id, state) in zip(1..., states) where state != "-" {
        responses[id] = state == "o" ? Self.old : Self.restored
      }
      let census = ServerCensus(servers: servers, responses: responses)
      let decision = policy.decide(successor: Self.restored, census: census, now: .seconds(second))
      {
        lastWrite
      }
      return decision == .wait ? "wait" : decision == .move ? "move" : "stay"
    }.joined(separator: " ")
  }

  @Test func aHostMovesAfterFiveSecondsInARowWithoutAQuorum() {
    #expect(transcript([0: "--r", 4: "--r", 5: "--r"]) == "wait wait move")
    #expect(transcript([0: "--r", 4: "", 5: "--r", 10: "--r"]) == "wait none wait move")
    #expect(
      transcript(serverID: 1, [0: "--r", 4: "-or", 5: "--r", 10: "--r"]) == "wait stay wait move")
  }

  @Test func aServerKeepsWritesFromAfterTheRestore() {
    #expect(transcript(serverID: 1, lastWrite: 5, [0: "--r", 5: "--r"]) == "wait move")
    #expect(transcript(serverID: 1, lastWrite: 6, [0: "--r", 5: "-rr"]) == "wait stay")
  }

  @Test func afterARivalryAWorkerFollowsItsServers() {
    #expect(transcript([0: "oor", 9: "--r", 20: "-rr", 25: "-rr"]) == "stay stay wait move")
    #expect(transcript(rival: Self.restored, [0: "--r", 60: "--r"]) == "stay stay")
  }
}
