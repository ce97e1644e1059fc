import Testing

@testable import Supervision

@Suite struct PollingPaceTests {
  @Test(arguments: [
    (hosts: -1, pause: 400, timeout: 500), (hosts: 25, pause: 400, timeout: 500),
    (hosts: 26, pause: 800, timeout: 1_000), (hosts: 1_000, pause: 8_000, timeout: 3_000),
    (hosts: Int.max, pause: 10_000, timeout: 3_000),
  ])
  func largeClustersAreCheckedLessOften(test: (hosts: Int, pause: Int, timeout: Int)) {
    let pace = PollingPace(hosts: test.hosts)
    #expect(pace.pause(400, afterSilent: 0) == test.pause)
    #expect(pace.timeout(500) == Int64(test.timeout))
  }

  @Test func aSilentServerIsCheckedPromptlyUntilItCountsAsHung() {
    let pauses = (0...4).map { PollingPace(hosts: 5_000).pause(400, afterSilent: $0) }
    #expect(pauses == [10_000, 400, 400, 10_000, 10_000])
    #expect(PollingPace().pause(400, afterSilent: 1, onServerHost: true) == 200)
  }

  @Test func onlyTheChecksOfReadyServersInASmallClusterShareATick() {
    #expect(PollingPace().tick(after: .ready, onServerHost: false) == .milliseconds(500))
    #expect(PollingPace().tick(after: .ready, onServerHost: true) == .seconds(1))
    #expect(PollingPace().tick(after: .silent, onServerHost: true) == nil)
    #expect(PollingPace(hosts: 100).tick(after: .ready, onServerHost: false) == nil)
  }
}
