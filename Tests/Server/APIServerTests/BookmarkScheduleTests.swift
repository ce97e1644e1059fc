import APIRegistry
import NIOCore
import Testing

@testable import APIServer

@Suite struct BookmarkScheduleTests {
  private static let user: UserInfo = UserInfo(name: "alice", groups: [])

  private func time(_ seconds: Int) -> NIODeadline {
    .uptimeNanoseconds(UInt64(seconds) * 1_000_000_000)
  }

  private func bookmarks(_ schedule: BookmarkSchedule, from start: Int, to end: Int)
    -> [NIODeadline]
  {
    Array(sequence(first: time(start)) { schedule.next(after: $0, end: time(end)) }.dropFirst())
  }

  @Test(
    arguments: [
      (interval: nil, end: 120, expected: [55, 110, 118]),
      (interval: 600, end: 60, expected: [55, 58]),
      (interval: 30, end: 70, expected: [30, 60, 68]), (interval: -1, end: 4, expected: [1, 2, 3]),
      (interval: nil, end: 2, expected: []),
    ] as [(interval: Int64?, end: Int, expected: [Int])])
  func bookmarksAreAnIntervalApartAndOnePrecedesTheEnd(
    test: (interval: Int64?, end: Int, expected: [Int])
  ) {
    let schedule = BookmarkSchedule(intervalSeconds: test.interval, user: Self.user)
    #expect(bookmarks(schedule, from: 0, to: test.end) == test.expected.map(time))
  }

  @Test func theWatchesOfANodeShareTheirTimes() {
    let node = UserInfo(name: "system:node:a", groups: ["system:nodes"])
    let (early, late) = (
      bookmarks(BookmarkSchedule(intervalSeconds: 30, user: node), from: 0, to: 302),
      bookmarks(BookmarkSchedule(intervalSeconds: 30, user: node), from: 47, to: 302)
    )
    #expect(late.count >= 9 && late == early.filter { $0 > time(47) })
  }
}
