import StoreSimulation
import Testing

/// Tests of the tests: each rule of the consensus that is switched off must be missed.
@Suite struct MutationTests {
  @Test(arguments: SimulationMutant.all)
  func aRuleThatIsOffIsMissed(_ mutant: SimulationMutant) {
    let summary = mutant.run()
    #expect(!summary.failures.isEmpty, "\(mutant.seeds) seeds run clean although \(mutant)")
    print("mutation: \(mutant): \(summary.seeds) seeds until \(summary.failures)")
  }

  /// The same seeds hold with all rules on.
  @Test(arguments: SimulationOptions.Scenario.allCases)
  func theScenariosHoldOtherwise(_ scenario: SimulationOptions.Scenario) {
    let summary = SimulationRange(
      first: 1, count: 8, options: SimulationOptions(scenario: scenario)
    ).run()
    for failure in summary.failures { Issue.record("\(scenario.rawValue): \(failure)") }
    #expect(summary.total.elections >= summary.seeds)
    print("simulation, \(scenario.rawValue): \(summary.seeds) seeds, \(summary.counts)")
  }
}
