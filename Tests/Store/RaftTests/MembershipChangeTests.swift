import Testing

@testable import Raft

@Suite struct MembershipChangeTests {
  /// Changes of a group from which server 3 was just removed, and whether trying again helps.
  static let refusals: [(MembershipChange, Bool)] = [
    (.add(server: 3, host: "c", port: 1, votes: true), true),
    (.replace(server: 2, by: 3, host: "c", port: 1), true),
    (.add(server: 4, host: "c", port: 1, votes: true), true),
    (.remove(server: 3), false), (.promote(server: 3), false),
    (.replace(server: 3, by: 4, host: "d", port: 1), false),
    (.add(server: 2, host: "d", port: 1, votes: true), false), (.remove(server: 9), false),
  ]

  @Test(arguments: refusals) func whatPassesIsTold(change: MembershipChange, isPassing: Bool) throws
  {
    let servers = [("a", 1), ("b", 2), ("c", 3)].map {
      Membership.Server(id: $0.1, host: $0.0, port: 1)
    }
    let joint = try Membership(voters: [1, 2, 3], servers: servers).applying(.remove(server: 3))
    let error = #expect(throws: MembershipError.self) { try joint.leavingJoint.applying(change) }
    #expect(error?.isPassing == isPassing, "\(String(describing: error))")
    // While a change is under way no other can be.
    let early = #expect(throws: MembershipError.self) { try joint.applying(change) }
    #expect(early?.isPassing == true)
  }
}
