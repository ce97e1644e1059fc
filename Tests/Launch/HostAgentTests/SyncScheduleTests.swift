import Foundation
import HostEnrollment
import Testing

@testable import HostAgent

@Suite struct SyncScheduleTests {
  /// Each step takes a second. `sync`, `skip` and `fail` are the expected turns of the host's loop.
  @Test(arguments: [
    "sync sync sync",
    "sync interrupt beat sync beat skip beat skip",
    "sync beat skip skip sync sync beat skip",
    "sync beat skip unready sync",
    "sync beat interrupt sync",
    "sync due beat sync skip",
    "sync due sync sync beat skip",
    "sync otherView sync otherView sync beat skip",
    "sync due fail beat sync skip",
    "sync beat force skip",
    "sync beat hour beat sync skip",
  ]) func transcript(steps: String) throws {
    var schedule = SyncSchedule(resyncPeriod: .seconds(600))
    var now = Duration.zero
    for step in steps.split(separator: " ") {
      now += .seconds(1)
      switch step {
      case "sync", "skip", "fail", "force":
        let attempt = schedule.begin(isForced: step == "force", now: now)
        #expect((attempt == nil) == (step == "skip"), "at \(now)")
        if let attempt, step != "fail" { schedule.complete(attempt, viewVersion: "a") }
      case "interrupt": schedule.interrupt()
      case "hour": now += .seconds(3_600)
      default:
        var heartbeat = heartbeat(revision: 1)
        (heartbeat.isReady, heartbeat.isSyncDue) = (step != "unready", step == "due")
        if step == "otherView" { heartbeat.viewVersion = "b" }
        schedule.receive(heartbeat, validUntil: now + .seconds(3))
      }
    }
  }

  @Test func aNewWatchKeepsTheMarkUntilALaterSyncHasShownIt() throws {
    var schedule = SyncSchedule(resyncPeriod: .seconds(600))
    var marks: [UInt64?] = []
    for (revision, isInterrupted) in [(UInt64(90), false), (10, true), (11, false)] {
      let attempt = schedule.begin(isForced: true, now: .zero)
      if isInterrupted { schedule.interrupt() }
      schedule.complete(try #require(attempt), viewVersion: "a")
      schedule.receive(heartbeat(revision: revision), validUntil: .seconds(3))
      marks.append(schedule.mark?.revision)
    }
    #expect(marks == [90, 90, 11])
  }

  private func heartbeat(revision: UInt64) -> HostHeartbeat {
    var heartbeat = HostHeartbeat(
      isReady: true, intervalMilliseconds: 500, time: .distantPast, viewVersion: "a")
    heartbeat.mark = StoreMark(serverID: 1, process: "p", revision: revision)
    return heartbeat
  }
}
