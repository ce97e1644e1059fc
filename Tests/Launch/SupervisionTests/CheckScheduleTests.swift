import Testing

@testable import Supervision

@Suite struct CheckScheduleTests {
  private func step(
    _ schedule: inout CheckSchedule, _ duty: BackendTable.Duty = .poll, isConnected: Bool = true,
    at now: Int64 = 0
  ) -> CheckSchedule.Step {
    schedule.next(
      duty: duty, canWatch: true, isConnected: isConnected, pace: PollingPace(), now: now)
  }

  @Test(arguments: [false, true])
  func eachConnectionIsInspectedAndOtherHostsServersRepeatedly(isOwnServer: Bool) {
    var schedule = CheckSchedule(isOwnServer: isOwnServer, isOnServerHost: true)
    #expect(step(&schedule) == .poll(inspects: true))
    schedule.inspected(.member, now: 0)
    #expect(step(&schedule, at: 1_999) == .poll(inspects: false))
    #expect(step(&schedule, at: 2_000) == .poll(inspects: !isOwnServer))
    #expect(step(&schedule, isConnected: false) == .poll(inspects: true))
  }

  @Test func aPollFollowsEveryWatchAndMoreFollowOneWithoutHeartbeats() {
    var schedule = CheckSchedule()
    #expect(step(&schedule, .rest) == .rest)
    for expected in [2, 4, 8] {
      #expect(step(&schedule, .watch) == .watch)
      #expect(schedule.watchEnded(nil, pace: PollingPace(), jitter: 1) == PollingPause())
      let polls = (1...64).first { _ in
        _ = schedule.polled(.ready, isLate: false)
        return step(&schedule, .watch) == .watch
      }
      #expect(polls == expected)
    }
  }

  @Test func onlyALateReadinessCounts() {
    var schedule = CheckSchedule()
    #expect(schedule.polled(.ready, isLate: true) == .ready)
    #expect(schedule.polled(.notReady, isLate: true) == .silent)
    #expect(schedule.polled(.notReady, isLate: false) == .notReady)
  }

  @Test(arguments: [
    (hosts: 25, pauses: [500, 500, 500, 500, 500]),
    (hosts: 100, pauses: [1_800, 2_600, 3_000, 1_000, 1_800]),
    (hosts: 5_000, pauses: [13_300, 14_100, 15_700, 12_500, 13_300]),
  ])
  func timeoutsLengthenThePausesOfALargeCluster(test: (hosts: Int, pauses: [Int])) {
    var schedule = CheckSchedule()
    let results: [BackendTable.CheckResult] = [.silent, .silent, .silent, .notReady, .silent]
    let pauses = results.map { result in
      _ = schedule.polled(result, isLate: false)
      let pace = PollingPace(hosts: test.hosts)
      return Int(schedule.pause(silentChecks: 9, pace: pace, jitter: 1).milliseconds)
    }
    #expect(pauses == test.pauses)
  }
}
