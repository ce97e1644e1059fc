import HostEnrollment
import Supervision
import Testing

@Suite struct HeartbeatScheduleTests {
  @Test func heartbeatsAreAsFrequentAsPolls() {
    for hosts in 1...2_000 {
      let interval = HeartbeatSchedule.stride(hosts: hosts) * HeartbeatSchedule.roundMilliseconds
      #expect(interval <= max(500, 400 * PollingPace(hosts: hosts).factor), "\(hosts) hosts")
    }
  }

  @Test func watchesThatBeginTogetherSpreadOverTheInterval() {
    var schedule = HeartbeatSchedule()
    for number in 0..<100 { _ = schedule.add(host: "host-\(number)") }
    let counts = [0, 1, 2, 3, 4, 6, 20].map { schedule.takeDue(round: $0, stride: 4).count }
    #expect(counts == [100, 25, 25, 25, 25, 50, 100])
  }

  @Test func aLongerIntervalAppliesAfterThePromisedHeartbeat() {
    var schedule = HeartbeatSchedule()
    let id = schedule.add(host: "a").id
    #expect(schedule.takeDue(round: 0, stride: 1) == [id])
    #expect(schedule.takeDue(round: 1, stride: 20) == [id])
    #expect(schedule.takeDue(round: 2, stride: 20) == [])
  }

  @Test func aHostEvictsOnlyItsOwnOldestWatches() {
    var schedule = HeartbeatSchedule()
    let evicted = ["b", "a", "a", "a", "a", "a", "a"].map { schedule.add(host: $0).evicted }
    #expect(evicted == [nil, nil, nil, nil, nil, 2, 3])
    schedule.remove(5, host: "a")
    #expect(schedule.takeDue(round: 0, stride: 1).sorted() == [1, 4, 6, 7])
  }
}
