import Testing

@testable import DevelopmentTools

@Suite struct NodeFleetTests {
  @Test func aGroupsProgressIsReadFromItsLog() {
    var log = ""
    for (line, pending) in [
      ("cannot register group1-7: 503", 180), ("nodes: 50 of 60", 130),
      ("nodes: 25 of 60", 130), ("synced the hosts of 60 hollow nodes", 70),
      ("synced the informers of 60 hollow nodes", 10), ("registered 60 hollow nodes", 0),
    ] {
      log += "info taffrail.hollow: \(line)\n"
      #expect(NodeFleet.pendingSteps(ofNodes: 60, log: log) == pending)
    }
  }
}
