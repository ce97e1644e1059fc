import ClusterMessages
import JSONDocument
import Raft
import Testing

/// The body of `/taffrail/members`, which commands and servers of different builds exchange.
@Suite struct MemberRequestTests {
  private static let wireForms: [(json: String, request: MemberRequest)] = [
    (
      #"{"change":"add","server":4,"host":"h","port":7104,"votes":false}"#,
      .change(.add(server: 4, host: "h", port: 7104, votes: false))
    ),
    (#"{"change":"promote","server":1}"#, .change(.promote(server: 1))),
    (#"{"change":"remove","server":255}"#, .change(.remove(server: 255))),
    (
      #"{"change":"replace","server":2,"by":5,"host":"h","port":65535}"#,
      .change(.replace(server: 2, by: 5, host: "h", port: 65_535))
    ),
    (#"{"change":"transfer","server":3}"#, .transfer(to: 3)),
    (#"{"change":"compact","revision":900}"#, .compact(to: 900)),
  ]

  private func parse(_ text: String) throws -> MemberRequest? {
    MemberRequest(json: try JSONValue(parsing: Array(text.utf8)))
  }

  @Test(arguments: wireForms)
  func theWireFormIsStable(json: String, request: MemberRequest) throws {
    #expect(try parse(json) == request)
    #expect(request.json == (try JSONValue(parsing: Array(json.utf8))))
  }

  @Test func anAddedServerVotesByDefault() throws {
    #expect(
      try parse(#"{"change":"add","server":4,"host":"h","port":1}"#)
        == .change(.add(server: 4, host: "h", port: 1, votes: true)))
  }

  @Test(arguments: [
    "[]", #"{"server":1}"#, #"{"change":"demote","server":1}"#,
    #"{"change":"remove","server":0}"#, #"{"change":"remove","server":256}"#,
    #"{"change":"remove","server":"1"}"#, #"{"change":"compact","revision":-1}"#,
    #"{"change":"add","server":4,"host":"","port":1}"#,
    #"{"change":"add","server":4,"host":"h","port":65536}"#,
    #"{"change":"replace","server":2,"host":"h","port":1}"#,
  ])
  func malformedRequestsAreRejected(json: String) throws {
    #expect(try parse(json) == nil)
  }
}
