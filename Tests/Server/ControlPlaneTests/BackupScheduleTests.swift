import Testing

@testable import ControlPlane

struct BackupScheduleTests {
  private let schedule: BackupSchedule = BackupSchedule(
    clusterID: 0xab, serverID: 1, intervalSeconds: 100, keep: 2)

  @Test(
    arguments: [
      ([], true, []), ([950], false, []), ([900], true, []),
      ([1_000, 700, 800, 900], false, [700, 800]),
      // The clock was set back.
      ([5_000], true, []), ([1_000, 5_000, 6_000], false, [5_000]),
    ] as [([Int64], Bool, [Int64])])
  func decidesFromFileNames(times: [Int64], isDue: Bool, expired: [Int64]) {
    let foreign = [
      "revision-5.backup", "scheduled-ab-server-11-19700101T000001Z.backup",
      "scheduled-cd-server-1-19700101T001639Z.backup", schedule.name(at: 1) + ".copy",
      schedule.name(at: 999) + ".incomplete",
    ]
    let names = times.map(schedule.name(at:)) + foreign
    #expect(schedule.isDue(names: names, now: 1_000) == isDue)
    #expect(schedule.expired(names: names, now: 1_000) == expired.map(schedule.name(at:)))
    #expect(schedule.interrupted(names: names) == foreign.suffix(1))
  }
}
