import ClusterConfiguration
import ClusterMessages
import Foundation
import Testing

@testable import ClusterTools

@Suite struct RestartNotesTests {
  private func notes(_ text: String, atSecond now: Double) -> [String] {
    var answer = ServerStatus([:])
    answer.restarts = ProcessRestarts(parsing: text)
    return ClusterStatus(replicas: [.init(id: 2, address: "a", answer: answer)])
      .restartNotes(now: Date(timeIntervalSince1970: now))
  }

  @Test func statusNamesTheLastReasonForADay() {
    #expect(
      notes("1 60 exited with status 2", atSecond: 100)
        == ["replica 2: restarted once, at 1970-01-01T00:01:00Z (exited with status 2)"])
    #expect(
      notes("3 60 killed for lack of memory", atSecond: 86_000) == [
        "replica 2: restarted 3 times, last at 1970-01-01T00:01:00Z (killed for lack of memory); "
          + "delete objects, or give the server more memory"
      ])
    #expect(notes("3 60 ended", atSecond: 86_460) == [])
    #expect(notes("three", atSecond: 0) == [])
  }
}
