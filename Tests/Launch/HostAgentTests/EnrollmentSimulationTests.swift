import Testing

struct EnrollmentSimulationTests {
  private static let seeds: Range<UInt64> = 0..<100

  @Test func anIntactQuorumServesAndNoEnrolledHostStopsItsPods() {
    for seed in Self.seeds {
      #expect(EnrollmentSimulation(seed: seed).violations == [], "seed \(seed)")
    }
  }

  @Test(arguments: EnrollmentSimulation.Mutant.allCases)
  func aBrokenRuleIsDetected(mutant: EnrollmentSimulation.Mutant) {
    #expect(
      Self.seeds.contains { !EnrollmentSimulation(seed: $0, mutant: mutant).violations.isEmpty })
  }
}
