import StoreSimulation
import Testing

#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

@Suite struct StoreSimulationTests {
  private static func number(_ variable: String) -> UInt64? {
    getenv(variable).flatMap { UInt64(String(cString: $0)) }
  }

  /// Release builds run a thousand seeds, debug builds, which are slower, a hundred.
  private static var seedCount: Int {
    if let count = number("TAFFRAIL_SIMULATION_SEEDS") { return Int(clamping: count) }
    #if DEBUG
      return 100
    #else
      return 1_000
    #endif
  }

  @Test func everySeedHoldsItsPromises() {
    let summary = SimulationRange(first: 1, count: Self.seedCount).run(workers: 2)
    for failure in summary.failures {
      Issue.record(
        "\(failure)\nreplay with: tools/simulate --seed \(failure.seed)")
    }
    // The faults are real ones, and work gets done in spite of them.
    let total = summary.total
    #expect(total.acknowledgedWrites > summary.seeds * 10)
    #expect(total.reads > summary.seeds)
    #expect(total.elections > summary.seeds)
    #expect(total.crashes > summary.seeds)
    #expect(total.installedSnapshots > 0)
    #expect(total.tornTails > 0)
    #expect(total.damages > 0)
    #expect(total.restored > 0)
    #expect(total.setAside + total.tainted > 0)
    print("simulation: \(summary.seeds) seeds, \(summary.counts)")
  }

  /// Seeds that no earlier commit has run: `tools/test` takes them from the sources, so that it finds
  /// again what it has found.
  @Test(.enabled(if: number("TAFFRAIL_SIMULATION_FROM") != nil, "tools/test names the first seed"))
  func newSeedsHoldTheirPromisesToo() throws {
    let first = try #require(Self.number("TAFFRAIL_SIMULATION_FROM"))
    let summary = SimulationRange(first: first, count: Self.seedCount / 2).run(workers: 2)
    for failure in summary.failures {
      Issue.record("\(failure)\nreplay with: tools/simulate --seed \(failure.seed)")
    }
    print("simulation: \(summary.seeds) new seeds from \(first) on, \(summary.counts)")
  }

  /// 2183: a storm of appends, each refused one begetting many. The others: the only replica with the
  /// entry that removes it had the best log, and did not stand. 426310: a replica that lagged never
  /// told its state's hash, so another one's that had changed was not noticed. 368: the pre-votes
  /// of a replica that heard nothing kept a slow one from ever standing.
  @Test(arguments: [368, 2_183, 4_113, 22_383, 47_497, 99_987, 426_310] as [UInt64])
  func whatOnceFailedDoesNotFailAgain(seed: UInt64) {
    let outcome = runSimulation(seed: seed)
    #expect(outcome.succeeded, "\(outcome)")
  }

  /// In order: reordered appends reopened the whole window with each step; a new leader with a
  /// stalled disk and a full backlog stayed; twice, a pause lengthened a later failover.
  @Test(
    arguments: [
      (793_086_849_141_098, nil), (793_086_849_137_289, nil), (1_065, .silentLeader),
      (2_773, .silentLeader),
    ] as [(UInt64, SimulationOptions.Scenario?)])
  func whatOnceStalledDoesNotStallAgain(seed: UInt64, scenario: SimulationOptions.Scenario?) {
    let outcome = runSimulation(seed: seed, options: SimulationOptions(scenario: scenario))
    #expect(outcome.succeeded, "\(outcome)")
  }

  /// 609: the writes outran a follower's link. 773: a split vote waited for a slow voter. 3306: a
  /// request timed out while the leader's large messages held up its probes. 5221: a replica with
  /// narrow links won the election.
  @Test(arguments: [609, 773, 3_306, 5_221] as [UInt64])
  func whatOnceFailedUnderSlownessDoesNotFailAgain(seed: UInt64) {
    let outcome = runSimulation(seed: seed, options: SimulationOptions(scenario: .slowness))
    #expect(outcome.succeeded, "\(outcome)")
  }

  /// A failure can be replayed: the same seed tells the same story, traced or not.
  @Test(arguments: [3, 14, 159] as [UInt64])
  func aSeedAlwaysTellsTheSameStory(seed: UInt64) {
    let first = runSimulation(seed: seed, trace: true)
    let second = runSimulation(seed: seed, trace: true)
    let untraced = runSimulation(seed: seed, trace: false)
    #expect(first.trace == second.trace)
    #expect(!first.trace.isEmpty)
    #expect(first.fingerprint == untraced.fingerprint)
    #expect(first.events == untraced.events)
  }

  /// A state in which a bit has changed is noticed by comparison with the others, and replaced.
  @Test func aStateThatDiffersIsReplaced() {
    var outcomes: [SimulationOutcome] = []
    for seed in 1...600 as ClosedRange<UInt64> where outcomes.count < 2 {
      let outcome = runSimulation(seed: seed, options: SimulationOptions(scenario: .anything))
      #expect(outcome.failure == nil, "\(outcome)")
      if outcome.quarantined > 0 { outcomes.append(outcome) }
    }
    #expect(outcomes.count == 2)
  }
}
