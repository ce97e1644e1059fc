import Testing

@testable import EventStore

@Suite struct BurstDetectorTests {
  /// Each rate is the KiB written in one interval; the result lists the intervals that end a burst.
  @Test(
    arguments: [
      (rates: [200, 9_000, 9_000, 200, 200, 200], backlogUntil: 0, ends: [3]),
      (rates: [200, 9_000, 200, 200, 9_000, 200], backlogUntil: 0, ends: [2, 5]),
      (rates: [200, 9_000, 200, 200, 200, 200], backlogUntil: 4, ends: [4]),
      (rates: [9_000, 6_000, 9_000, 4_000, 9_000], backlogUntil: 0, ends: []),
      (rates: [200, 4_000, 200, 200], backlogUntil: 0, ends: []),
      (rates: [2_100] + Array(repeating: 2_000, count: 20), backlogUntil: 0, ends: [15]),
      (rates: [2_100] + Array(repeating: 2_000, count: 20), backlogUntil: 18, ends: [18]),
      (rates: Array(repeating: 200, count: 90), backlogUntil: 0, ends: [40, 81]),
    ] as [(rates: [Int], backlogUntil: Int, ends: [Int])])
  func aBurstEndsWhileHeartbeatsContinue(rates: [Int], backlogUntil: Int, ends: [Int]) {
    var detector = BurstDetector()
    var now: UInt64 = 0
    _ = detector.record(bytes: 0, at: now, hasBacklog: false)
    var found: [Int] = []
    for (interval, rate) in rates.enumerated() {
      for _ in 0..<8 {
        now += BurstDetector.intervalNanoseconds / 8
        let hasBacklog = interval < backlogUntil
        if detector.record(bytes: rate * 1_024 / 8, at: now, hasBacklog: hasBacklog) {
          found.append(interval)
        }
      }
    }
    #expect(found == ends)
  }
}
