import Raft

/// The consensus with one of its rules switched off, and a scenario in which a check must fail for it:
/// what tests the tests (mutation testing, DeMillo, Lipton and Sayward 1978).
public struct SimulationMutant: Sendable, CustomStringConvertible {
  /// What is wrong with it.
  public var description: String
  /// Within so many seeds a check must fail.
  public var seeds: Int
  var mutation: RaftMutations
  var scenario: SimulationOptions.Scenario

  private init(
    _ description: String, _ mutation: RaftMutations, _ scenario: SimulationOptions.Scenario,
    seeds: Int
  ) {
    self.description = description
    self.seeds = seeds
    self.mutation = mutation
    self.scenario = scenario
  }

  public static let all = [
    SimulationMutant("a vote is not persisted", .forgetsVote, .shortReigns, seeds: 200),
    SimulationMutant("a term is not persisted", .forgetsTerm, .shortReigns, seeds: 60),
    SimulationMutant(
      "entries of earlier terms are counted", .commitsEarlierTerms, .shortReigns, seeds: 60),
    SimulationMutant("logs are not compared", .ignoresLogMismatch, .shortReigns, seeds: 60),
    SimulationMutant("a pre-vote raises terms", .preVoteRaisesTerm, .flappingFollower, seeds: 20),
    SimulationMutant(
      "a pre-vote ignores the lease", .preVoteIgnoresLease, .flappingFollower, seeds: 20),
    SimulationMutant(
      "the leader lease promise is forgotten", .forgetsPromise, .leaseReads, seeds: 60),
    SimulationMutant(
      "a lease ignores clock drift", .ignoresClockRates, .leaseReads, seeds: 60),
    SimulationMutant(
      "a lease follows the adaptive timeout", .leaseFollowsEstimate, .leaseReads, seeds: 60),
  ]

  /// Runs its seeds until a check fails.
  public func run(workers: Int = 1) -> SimulationRange.Summary {
    var options = SimulationOptions(scenario: scenario)
    options.mutations = mutation
    return SimulationRange(first: 1, count: seeds, maximumFailures: 1, options: options)
      .run(workers: workers)
  }
}
