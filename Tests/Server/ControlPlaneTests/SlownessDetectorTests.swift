import ClusterMessages
import Testing

@testable import ControlPlane

struct SlownessDetectorTests {
  private let start: ContinuousClock.Instant = .now

  /// Returns the status of server 1. The arrays begin with server 2, and nil is no measurement.
  private func status(
    leader: Int64 = 1, sync: Int64 = 1, syncs: [Int64?]? = nil, roundTrips: [Int64?] = [1, 1]
  ) -> ServerStatus {
    var status = ServerStatus()
    (status.id, status.leader, status.syncMilliseconds) = (1, leader, sync)
    status.role = leader == 1 ? "leader" : "follower"
    status.members = (0...roundTrips.count).map { index in
      var member = ServerStatus.Member()
      (member.id, member.name, member.member) = (Int64(index + 1), "h\(index + 1)", "voter")
      return member
    }
    status.peers = roundTrips.indices.map { index in
      var peer = ServerStatus.Peer()
      (peer.id, peer.connected) = (Int64(index + 2), roundTrips[index] != nil)
      peer.roundTripMilliseconds = roundTrips[index]
      peer.syncMilliseconds = if let syncs { syncs[index] } else { 1 }
      return peer
    }
    return status
  }

  /// Returns the causes once `status` has lasted.
  private func causes(_ status: ServerStatus) -> [String] {
    var detector = SlownessDetector()
    _ = detector.observe(status, now: start)
    return detector.observe(status, now: start + SlownessDetector.onset).map(\.failure.cause)
  }

  /// The samples are two seconds apart, and `#` is a report.
  @Test(
    arguments: [
      ([299, 299, 299, 299, 299, 299, 299], "......."),
      ([300, 300, 300, 300, 300, 300, 300], ".....##"),
      ([900, 900, 900, 900, 900, 250, 900, 900], "........"),
      ([900, 900, 900, 900, 900, 900, 200, 200, 200, 200], ".....#####"),
      ([900, 900, 900, 900, 900, 900, 199, 199, 199, 900], ".....###.."),
      ([900, 900, 900, 900, 900, 900, 1, 1, 900, 1, 1, 900], ".....#######"),
      ([900, 900, 900, 900, 900, 900, nil, nil, nil], ".....###."),
    ] as [([Int64?], String)])
  func aReportHasHysteresis(samples: [Int64?], expected: String) {
    var detector = SlownessDetector()
    let marks = samples.enumerated().map { index, sync in
      detector.observe(status(syncs: [sync, 1]), now: start + .seconds(2 * index)).isEmpty
        ? "." : "#"
    }
    #expect(marks.joined() == expected)
  }

  @Test(
    arguments: [
      ([149, 1], []), ([1, 360], [3]), ([360, 400], [1]), ([nil, 360], [3]), ([360], [2]),
      ([1, 1, 360, 360], [4, 5]), ([1, 360, 360, 360], [1]), ([nil, 1, 360, 360], [1]),
    ] as [([Int64?], [Int])])
  func aSlowLinkNamesTheDistantServer(roundTrips: [Int64?], expected: [Int]) {
    #expect(
      causes(status(roundTrips: roundTrips))
        == expected.map {
          "server \($0) (h\($0)) has a round trip of 360 ms to \($0 == 1 ? "a quorum" : "the leader")"
        })
    #expect(causes(status(leader: 2, roundTrips: roundTrips)).isEmpty)
  }

  /// Server 2 has no sync time if it runs 0.6.0.
  @Test(
    arguments: [(1, 1, [1, 3]), (2, 1, []), (2, nil, [1]), (0, 1, [1])] as [(Int64, Int64?, [Int])])
  func oneServerReportsEachDisk(leader: Int64, syncOfTwo: Int64?, expected: [Int]) {
    #expect(
      causes(status(leader: leader, sync: 1_300, syncs: [syncOfTwo, 1_300]))
        == expected.map { "server \($0) (h\($0)) takes 1300 ms to sync its log" })
  }

  @Test func aNewLeaderContinuesTheReports() {
    var detector = SlownessDetector()
    _ = detector.observe(status(leader: 2, roundTrips: [1, 500]), now: start)
    let reports = detector.observe(status(roundTrips: [1, 500]), now: start + .seconds(10))
    #expect(reports.map(\.server) == [3] && reports.map(\.milliseconds) == [500])
  }

  @Test(arguments: [(8 << 20, ": 25% of 8.0 MiB"), (0, "")] as [(Int64, String)])
  func aSnapshotShowsItsProgress(total: Int64, progress: String) {
    var (status, snapshot) = (status(), ServerStatus.Snapshot())
    (snapshot.bytes, snapshot.totalBytes) = (total / 4, total)
    status.peers?[1].snapshot = snapshot
    #expect(causes(status) == ["server 3 (h3) is receiving a snapshot" + progress])
  }
}
