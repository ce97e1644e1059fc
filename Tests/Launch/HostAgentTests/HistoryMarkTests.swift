import ClusterConfiguration
import HostEnrollment
import Testing

struct HistoryMarkTests {
  private let key: HistoryKey = HistoryKey(authorityKey: "key\n")
  private let seen: HistoryMark = HistoryMark(cluster: "a", voters: [1, 2, 3])

  @Test(
    arguments: [
      ("a", [1, 2, 3], .current), ("a", [1, 2, 3, 4], .current), ("a", [1], .behind),
      ("a", [1, 4], .diverged), ("recovered", [1], .current),
    ] as [(String, Set<Int>, HistoryMark.Position)])
  func onlyAServerThatIsBehindStops(
    cluster: String, voters: Set<Int>, position: HistoryMark.Position
  ) {
    let own = HistoryMark(cluster: cluster, voters: voters)
    #expect(seen.position(of: own) == position)
    #expect(key.provesStale(own, by: key.signing(seen)) == (position == .behind))
    #expect(HistoryMark.newest(seen: seen, received: own) == (position == .current ? own : seen))
  }

  @Test func aWorkerCannotForgeAMark() {
    var raised = key.signing(seen)
    raised.voters.append(4)
    #expect(!key.provesStale(seen, by: raised))
    #expect(!key.provesStale(seen, by: HistoryKey(authorityKey: "other").signing(raised)))
    #expect(key.provesStale(seen, by: HistoryKey(authorityKey: "key\r\n").signing(raised)))
  }

  @Test func anEarlierReleaseNeitherErasesTheMarkNorDisowns() throws {
    let view = try Wire.decode(ClusterView.self, from: Array(#"{"settings":"","servers":[]}"#.utf8))
    #expect(HistoryMark.newest(seen: seen, received: view.history) == seen)
    let response = #"{"code":403,"message":"","isDisowned":true}"#
    #expect(try Wire.decode(EnrollmentError.self, from: Array(response.utf8)).removed == nil)
  }
}
