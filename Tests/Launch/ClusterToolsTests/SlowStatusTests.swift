import ClusterMessages
import JSONDocument
import Testing

@testable import ClusterTools

/// The status of three voters that are slow, or have no leader.
struct SlowStatusTests {
  /// - Parameter responses: The members of each server's response; nil if it is down.
  private func status(_ responses: [String?]) throws -> ClusterStatus {
    let members = (1...3).map { #"{"id":\#($0),"member":"voter"}"# }.joined(separator: ",")
    return ClusterStatus(
      replicas: try responses.enumerated().map { index, fields in
        let json = try fields.map { try JSONValue(parsing: #"{"members":[\#(members)],\#($0)}"#) }
        return .init(id: index + 1, address: "-", answer: json.map { ServerStatus($0) })
      })
  }

  private static let candidate: String = #""role":"candidate","leader":0"#

  private static func follower(isConnected: Bool) -> String {
    #""role":"follower","leader":3,"peers":[{"id":3,"connected":\#(isConnected)}]"#
  }

  private static func leader(roundTrip: Int64) -> String {
    #""role":"leader","syncMilliseconds":2,"peers":["#
      + #"{"id":3,"roundTripMilliseconds":\#(roundTrip),"syncMilliseconds":700}]"#
  }

  @Test(
    arguments: [
      ([candidate, candidate, candidate], "a quorum responds (3 of 3"),
      ([candidate, nil, candidate], "a quorum responds (2 of 3"),
      ([follower(isConnected: true), nil, nil], "server 3 leads"),
      ([follower(isConnected: false), nil, nil], "cluster recover"),
      ([candidate, nil, nil], "cluster recover"),
    ] as [([String?], String)])
  func recoveryIsSuggestedOnlyWithoutAQuorum(responses: [String?], expected: String) throws {
    let notes = try status(responses).notes.joined()
    #expect(notes.contains(expected))
    #expect(notes.contains("recover") == expected.contains("recover"))
  }

  @Test(arguments: [
    (leader(roundTrip: 1), 10, 3_000), (leader(roundTrip: 1_000), 10, 8_000),
    (leader(roundTrip: 1), 3_500, 7_000), (leader(roundTrip: .max), 10, 20_000),
    (candidate, 10, 20_000),
  ])
  func theWaitFollowsTheMeasurements(response: String, slowest: Int, expected: Int) throws {
    #expect(try status([response]).patience(waiting: [3], slowest: slowest) == expected)
  }

  /// A sync time of nil stands for a peer that is down.
  @Test(
    arguments: [
      ([2, 2_000, 2_000], []), ([2, 13_000, 2], []), ([13_000, 2, 2], []),
      ([2, 13_000, 13_000], [2, 3]), ([13_000, 13_000, 13_000], [1, 2, 3]),
      ([2, 13_000, nil], [2]),
    ] as [([Int?], [Int64])])
  func stalledDisksFailOnlyIfAQuorumNeedsThem(syncs: [Int?], expected: [Int64]) throws {
    let peers = (2...3).map { id in
      let fields = syncs[id - 1].map { #""connected":true,"syncMilliseconds":\#($0)"# }
      return #"{"id":\#(id),\#(fields ?? #""connected":false"#)}"#
    }
    let status = try status([
      #""id":1,"role":"leader","syncMilliseconds":\#(syncs[0] ?? 0),"#
        + #""peers":[\#(peers.joined(separator: ","))]"#
    ])
    #expect(status.leader?.answer?.votersStallingWrites == expected)
    #expect(status.notes.contains { $0.hasPrefix("no write commits") } == !expected.isEmpty)
  }

  @Test func theTableEndsWithTheLatencies() throws {
    let status = try status([Self.leader(roundTrip: 360), #""syncMilliseconds":2000"#, nil])
    #expect(Array(ClusterStatus.header[10...]) == ["VERSION", "SYNC", "RTT"])
    #expect(
      status.rows.map { Array($0[11...]) } == [
        ["2ms", "-"], ["2000ms", "-"], ["700ms", "360ms"],
      ])
    #expect(status.slowestWriteMilliseconds == 7_080)
  }
}
