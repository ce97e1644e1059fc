import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct CronJobPlannerTests {
  static let now = Timestamp(parsing: "2026-01-01T10:30:20Z") ?? Timestamp(microseconds: 0)

  static func cronJob(_ spec: [String: JSONValue] = [:], status: JSONValue = [:]) -> JSONValue {
    var object: JSONValue = [
      "metadata": [
        "name": "tick", "namespace": "n", "uid": "cj", "creationTimestamp": "2026-01-01T10:00:10Z",
      ],
      "spec": ["schedule": "*/10 * * * *", "jobTemplate": ["spec": ["x": 1]]], "status": status,
    ]
    for (key, value) in spec { object.set(value, at: "spec", key) }
    return object
  }

  static func job(_ name: String, _ condition: String? = nil, start: String = "") -> JSONValue {
    var job: JSONValue = [
      "metadata": ["name": .string(name), "uid": .string(name)],
      "status": ["startTime": .string(start)],
    ]
    if let condition {
      job.set([["type": .string(condition), "status": "True"]], at: "status", "conditions")
    }
    return job
  }

  func plan(_ cronJob: JSONValue, _ jobs: [JSONValue] = []) -> CronJobPlanner.Plan {
    CronJobPlanner(cronJob: cronJob, jobs: jobs, now: Self.now).plan(
      CronTimetable(parsing: cronJob.at("spec", "schedule")?.stringValue ?? ""), .utc)
  }

  @Test func theLastTimeThatWasMissedIsMadeUpFor() {
    let plan = plan(Self.cronJob())
    #expect(plan.due?.rfc3339() == "2026-01-01T10:30:00Z")
    #expect(plan.waitMilliseconds == 580_000)
    let done = Self.cronJob(status: ["lastScheduleTime": "2026-01-01T10:30:00Z"])
    #expect(self.plan(done).due == nil)
    #expect(self.plan(Self.cronJob(["suspend": true])).due == nil)
    let late = self.plan(Self.cronJob(["startingDeadlineSeconds": 10]))
    #expect(late.due == nil && late.events.map(\.reason) == ["MissSchedule"])
    #expect(
      self.plan(Self.cronJob(["schedule": "x"])).events.map(\.reason) == ["UnparseableSchedule"])
  }

  @Test func aLastScheduleTimeInTheFutureStartsNoJob() {
    let plan = plan(Self.cronJob(status: ["lastScheduleTime": "2027-01-01T00:00:00Z"]))
    #expect(plan.due == nil && plan.events.isEmpty)
    #expect(plan.waitMilliseconds == 580_000 && plan.requeueMilliseconds == 300_000)
    #expect(self.plan(Self.cronJob(["startingDeadlineSeconds": 10])).requeueMilliseconds == 580_000)
  }

  @Test func anEditUnderAClockThatWasAheadCountsFromTheCorrection() {
    var edits = ScheduleEdits()
    var edited = BatchV1.CronJob(Self.cronJob(["schedule": "* * * * *"]))
    edited.metadata.generation = 2
    edits.observe(BatchV1.CronJob(Self.cronJob()), now: Self.now)
    edits.observe(edited, now: Self.now.adding(seconds: 86_400))
    let times = [0, 60].map { edits.observe(edited, now: Self.now.adding(seconds: $0)) }
    #expect(times == [Self.now, Self.now])
  }

  @Test func anEditOfTheScheduleMakesNoPastTimeDue() {
    func due(after edit: [String: JSONValue], secondsAgo: Int64) -> String? {
      var edits = ScheduleEdits()
      var edited = BatchV1.CronJob(Self.cronJob(edit))
      edited.metadata.generation = 2
      edits.observe(BatchV1.CronJob(Self.cronJob()), now: Self.now.adding(seconds: -600))
      edits.observe(edited, now: Self.now.adding(seconds: -secondsAgo))
      // A reconcile that still holds the old version changes nothing.
      let editedAt = edits.observe(BatchV1.CronJob(Self.cronJob()), now: Self.now)
      return CronJobPlanner(cronJob: edited.json, jobs: [], now: Self.now, editedAt: editedAt)
        .plan(CronTimetable(parsing: edited.spec.schedule), .utc).due?.rfc3339()
    }
    #expect(due(after: ["schedule": "29 * * * *"], secondsAgo: 5) == nil)
    #expect(due(after: ["timeZone": "Etc/UTC"], secondsAgo: 5) == nil)
    #expect(due(after: ["schedule": "29 * * * *"], secondsAgo: 90) == "2026-01-01T10:29:00Z")
    #expect(due(after: ["suspend": false], secondsAgo: 5) == "2026-01-01T10:30:00Z")
  }

  @Test func anIntervalCountsFromTheLastRun() {
    let status: JSONValue = ["lastScheduleTime": "2026-01-01T10:30:00Z"]
    #expect(plan(Self.cronJob(["schedule": "@every 1m"], status: status)).waitMilliseconds == 40_000)
  }

  @Test func aLateIntervalRunStaysOnItsPeriod() {
    #expect(plan(Self.cronJob(["schedule": "@every 7m"])).due?.rfc3339() == "2026-01-01T10:28:10Z")
  }

  @Test func theConcurrencyPolicyDecides() {
    let status: JSONValue = ["active": [["name": "old", "uid": "old"]]]
    let jobs = [Self.job("old")]
    #expect(plan(Self.cronJob(status: status), jobs).due != nil)
    let forbidden = plan(Self.cronJob(["concurrencyPolicy": "Forbid"], status: status), jobs)
    #expect(forbidden.due == nil && forbidden.events.map(\.reason) == ["JobAlreadyActive"])
    let replaced = plan(Self.cronJob(["concurrencyPolicy": "Replace"], status: status), jobs)
    #expect(replaced.due != nil && replaced.replace == jobs && replaced.status["active"] == nil)
  }

  @Test func finishedJobsAreForgotten() {
    let finished = (0..<5).map { Self.job("\($0)", "Complete", start: "2026-01-01T0\($0):00:00Z") }
    let failed = [Self.job("f", "Failed", start: "1"), Self.job("g", "Failed", start: "2")]
    let status: JSONValue = ["active": [["name": "4", "uid": "4"], ["name": "?", "uid": "?"]]]
    let plan = plan(Self.cronJob(status: status), finished + failed)
    #expect(plan.forget.map(\.meta.name) == ["0", "1", "f"])
    #expect(plan.status["active"] == nil)
    #expect(plan.events.map(\.reason) == ["SawCompletedJob", "MissingJob"])
  }

  @Test func jobsAreNamedByTheirTime() throws {
    let due = try #require(Timestamp(parsing: "2026-01-01T10:30:00Z"))
    let job = CronJobPlanner(cronJob: Self.cronJob(), jobs: [], now: Self.now).job(due: due, .utc)
    #expect(job.meta.name == "tick-29454390")
    #expect(job.meta.annotation(CronJobPlanner.scheduledTime) == "2026-01-01T10:30:00Z")
    #expect(job.meta.controller?.kind == "CronJob" && job.at("spec", "x") == 1)
  }

  /// Changes at 100 and at 200 s: one hour, two hours, one hour ahead.
  @Test func zoneFilesTellTheOffset() throws {
    func bytes(_ number: Int64, _ width: Int) -> [UInt8] {
      (0..<width).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * Int64($0))) }
    }
    let header = Array("TZif2".utf8) + Array(repeating: 0, count: 15)
    let empty =
      header + [0, 0, 0, 0, 1, 1].flatMap { bytes($0, 4) } + Array(repeating: 0, count: 7)
    let body =
      bytes(100, 8) + bytes(200, 8) + [1, 0] + bytes(3600, 4) + [0, 0] + bytes(7200, 4) + [1, 0]
      + Array("A\0".utf8)
    let file = empty + header + [0, 0, 0, 2, 2, 2].flatMap { bytes($0, 4) } + body
    let clock = try #require(ZoneClock(file))
    #expect(
      [0, 99, 100, 199, 200, 9_999].map(clock.offset) == [3600, 3600, 7200, 7200, 3600, 3600])
    #expect(ZoneClock(Array(file.dropLast(3))) == nil)
    #expect(ZoneClock(Array("TZif".utf8)) == nil)
    #expect(ZoneClock(named: "../../etc/passwd") == nil)
  }
}
