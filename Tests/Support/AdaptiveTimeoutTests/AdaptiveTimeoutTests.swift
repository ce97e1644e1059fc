import AdaptiveTimeout
import Testing

@Suite struct AdaptiveTimeoutTests {
  @Test(arguments: [(Int.min, 300), (0, 300), (150, 300), (700, 1_400), (Int.max, 10_000)])
  func aMeasurementGivesTwiceItsDurationWithinTheBounds(duration: Int, expected: Int) {
    var timeout = AdaptiveTimeout(minimum: 300, maximum: 10_000)
    timeout.observe(duration)
    #expect(timeout.value == expected)
  }

  @Test func expiriesDoubleUpToTheCap() {
    var timeout = AdaptiveTimeout(minimum: 300, maximum: 2_000)
    let values = (0..<4).map { _ in
      timeout.expire()
      return timeout.value
    }
    #expect(values == [600, 1_200, 2_000, 2_000])
    timeout.reset()
    #expect(timeout.value == 300)
  }

  @Test func fastMeasurementsReturnItToTheMinimumGradually() {
    var timeout = AdaptiveTimeout(minimum: 300, maximum: 10_000)
    timeout.observe(2_150)
    timeout.observe(1)
    #expect(timeout.value == 3_300)
    for _ in 0..<30 { timeout.observe(1) }
    #expect(timeout.value == 300)
  }
}
