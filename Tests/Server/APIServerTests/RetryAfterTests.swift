import Testing

@testable import APIServer

@Suite struct RetryAfterTests {
  /// Returns the Retry-After of each second, given its number of rejections.
  private func values(_ rejections: [Int]) -> [Int] {
    var retryAfter = RetryAfter()
    return rejections.enumerated().compactMap { second, count in
      (0..<count).map { _ in retryAfter.reject(atSecond: second) }.last
    }
  }

  @Test func aLastingOverloadDoublesItUpTo32Seconds() {
    let values = values(Array(repeating: 3, count: 100))
    #expect(values.prefix(8) == [1, 2, 2, 4, 4, 4, 4, 8])
    #expect(values.last == 32)
  }

  @Test func rareRejectionsKeepOrLowerIt() {
    #expect(values(Array(repeating: 2, count: 5)) == [1, 1, 1, 1, 1])
    #expect(values([3, 3, 3, 3] + Array(repeating: 0, count: 9) + [1, 0, 1]).suffix(2) == [3, 2])
  }
}
