import KubernetesCore
import Testing

@Suite struct CronTimetableTests {
  @Test(arguments: [
    ("* * * * *", "2026-01-01T10:30:20Z", "2026-01-01T10:31:00Z"),
    ("*/15 * * * *", "2026-01-01T10:30:00Z", "2026-01-01T10:45:00Z"),
    ("5-20/5 3 * * *", "2026-01-01T03:05:00Z", "2026-01-01T03:10:00Z"),
    ("50/5 * * * ?", "2026-01-01T10:55:00Z", "2026-01-01T11:50:00Z"),
    ("0 0 1 1 *", "2026-01-01T00:00:00Z", "2027-01-01T00:00:00Z"),
    ("0 0 29 2 *", "2026-01-01T00:00:00Z", "2028-02-29T00:00:00Z"),
    ("0 12 * * mon", "2026-01-01T00:00:00Z", "2026-01-05T12:00:00Z"),
    // Restricted both, either the day of the month or that of the week will do.
    ("0 0 3 * 5", "2026-01-01T00:00:00Z", "2026-01-02T00:00:00Z"),
    ("@weekly", "2026-01-01T00:00:00Z", "2026-01-04T00:00:00Z"),
    ("@hourly", "2026-01-01T10:30:00Z", "2026-01-01T11:00:00Z"),
    ("@every 1h30m", "2026-01-01T10:30:05Z", "2026-01-01T12:00:05Z"),
  ])
  func theNextTime(schedule: String, after: String, expected: String) throws {
    let timetable = try #require(CronTimetable(parsing: schedule))
    let time = try #require(Timestamp(parsing: after))
    #expect(timetable.next(after: time)?.rfc3339() == expected)
  }

  @Test(arguments: ["", "* * * *", "61 * * * *", "@sometimes", "@every x", "* * * * * *"])
  func whatIsNoSchedule(text: String) { #expect(CronTimetable(parsing: text) == nil) }

  @Test func aDayThatNeverComes() throws {
    let timetable = try #require(CronTimetable(parsing: "0 0 31 2 *"))
    #expect(timetable.next(after: Timestamp(microseconds: 0)) == nil)
  }

  /// Central European time, with its change on 29 March 2026.
  @Test(arguments: [
    ("0 6 * * *", "2026-03-28T12:00:00Z", "2026-03-29T04:00:00Z"),
    ("0 0 * * *", "2026-03-29T12:00:00Z", "2026-03-29T22:00:00Z"),
    // Half past two does not exist on that day.
    ("30 2 * * *", "2026-03-28T12:00:00Z", "2026-03-30T00:30:00Z"),
  ])
  func clocksAreChanged(schedule: String, after: String, expected: String) throws {
    let change = try #require(Timestamp(parsing: "2026-03-29T01:00:00Z")).seconds
    let timetable = try #require(CronTimetable(parsing: schedule))
    let time = try #require(Timestamp(parsing: after))
    let next = timetable.next(after: time) { $0 < change ? 3600 : 7200 }
    #expect(next?.rfc3339() == expected)
  }

  @Test func theLastTimeIsFoundHoweverLongAgo() throws {
    let now = try #require(Timestamp(parsing: "2026-01-01T10:30:20Z"))
    let daily = try #require(CronTimetable(parsing: "0 0 * * *"))
    let epoch = Timestamp(microseconds: 0)
    #expect(daily.last(after: epoch, until: now)?.rfc3339() == "2026-01-01T00:00:00Z")
    #expect(daily.last(after: now.adding(seconds: -60), until: now) == nil)
  }
}
