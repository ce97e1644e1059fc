import Testing

@testable import DevelopmentTools

@Suite struct BenchTargetTests {
  @Test func onlyAFinishedMeasurementMeetsItsTarget() {
    func verdict(_ value: Double, isFinished: Bool) -> String? {
      BenchTarget(name: "", value: value, bound: .atMost(0), isFinished: isFinished).cells.last
    }
    #expect(verdict(0, isFinished: true) == "yes")
    #expect(verdict(1, isFinished: true) == "NO")
    #expect(verdict(0, isFinished: false) == "NO (unfinished)")
  }
}
