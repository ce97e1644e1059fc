import Testing

@testable import KubernetesClient

/// Progress, a stable holder and fencing while disks and links stay slow.
@Suite struct LeaseSimulationTests {
  private typealias Speed = LeaseSimulation.Speed

  private static let seeds: Range<UInt64> = 0..<4
  private static let fast: Speed = Speed(commit: 1...5, response: 1...5, read: 0...4)
  /// Conditions of a whole cluster. A write may also wait for the sync before its own.
  private static let slowClusters: [String: Speed] = [
    "1 s round trips": Speed(commit: 1_000...1_500, response: 0...500, read: 1_000...2_000),
    "2 s syncs, fast reads": Speed(commit: 2_000...4_000, response: 0...5, read: 0...4),
    "2 s syncs": Speed(commit: 2_000...4_000, response: 0...4_000, read: 0...4_000),
    "both": Speed(commit: 3_000...7_000, response: 2_000...5_000, read: 1_000...6_000),
  ]
  /// Conditions of one follower, whose writes the others commit.
  private static let slowFollowers: [String: Speed] = [
    "1.3 s syncs": Speed(commit: 1...5, response: 1_300...2_600, read: 0...2_600),
    "2 s syncs": Speed(commit: 1...5, response: 2_000...4_000, read: 0...4_000),
    "1 s round trips": Speed(commit: 500...600, response: 700...1_100, read: 1_000...1_600),
  ]

  private static func started(_ count: Int, _ speed: Speed, seed: UInt64) -> LeaseSimulation {
    var simulation = LeaseSimulation(speeds: Array(repeating: speed, count: count), seed: seed)
    simulation.run(seconds: 5)
    return simulation
  }

  /// Requires one term, and one fenced write after another, for `seconds`.
  private static func expectSteady(
    _ simulation: inout LeaseSimulation, seconds: Int64, _ speed: Speed, _ label: String,
    sourceLocation: SourceLocation = #_sourceLocation
  ) {
    let (start, before) = (simulation.now, simulation.acquisitions.count)
    simulation.run(seconds: seconds)
    let (stall, newTerms) = (
      simulation.longestStall(since: start), simulation.acquisitions.count - before
    )
    let (limit, strayWrites) = (2 * speed.longestWrite + 1_000, simulation.strayWrites)
    #expect(stall <= limit, "\(label)", sourceLocation: sourceLocation)
    #expect(newTerms == 0, "\(label)", sourceLocation: sourceLocation)
    #expect(strayWrites == 0, "\(label)", sourceLocation: sourceLocation)
  }

  @Test(arguments: [1, 3, 5], [false, true])
  func aSlowClusterKeepsOneWorkingHolder(count: Int, startsSlow: Bool) {
    for (name, slow) in Self.slowClusters {
      for seed in Self.seeds {
        let label = "\(name), seed \(seed)"
        var simulation = Self.started(count, startsSlow ? slow : Self.fast, seed: seed)
        for index in 0..<count { simulation.servers[index].speed = slow }
        simulation.run(seconds: 6 * slow.longestWrite / 1_000)
        Self.expectSteady(&simulation, seconds: 200, slow, label)
        for index in 0..<count { simulation.servers[index].speed = Self.fast }
        Self.expectSteady(&simulation, seconds: 20, slow, "\(label), recovering")
        let duration = simulation.lease?.leaseDurationSeconds
        #expect(duration == 3, "\(label)")
      }
    }
  }

  @Test(arguments: [3, 5]) func theLeaseLeavesASlowServer(count: Int) throws {
    for (name, slow) in Self.slowFollowers {
      for seed in Self.seeds {
        let label = "\(name), seed \(seed)"
        var simulation = Self.started(count, Self.fast, seed: seed)
        let (first, start) = (try #require(simulation.holder), simulation.now)
        simulation.servers[first].speed = slow
        simulation.run(seconds: 40)
        let (holder, terms) = (simulation.holder, simulation.acquisitions.count)
        let stall = simulation.longestStall(since: start)
        #expect(holder != first && terms == 2, "\(label)")
        #expect(stall <= 2 * slow.longestWrite + 1_000, "\(label)")
        Self.expectSteady(&simulation, seconds: 30, Self.fast, label)
        simulation.servers[first].speed = Self.fast
        Self.expectSteady(&simulation, seconds: 10, Self.fast, "\(label), recovered")
      }
    }
  }

  @Test(arguments: [3, 5], [false, true])
  func aDeadHolderIsReplaced(count: Int, isReported: Bool) throws {
    for (name, speed) in Self.slowClusters.merging(["fast": Self.fast], uniquingKeysWith: { $1 }) {
      for seed in Self.seeds {
        let label = "\(name), seed \(seed)"
        var simulation = Self.started(count, speed, seed: seed)
        simulation.run(seconds: 8 * speed.longestWrite / 1_000)
        let (dead, start) = (try #require(simulation.holder), simulation.now)
        let before = simulation.acquisitions.count
        simulation.kill(dead, isReported: isReported)
        // A pending probe or read, a write that conflicts with the last renewal, and a second try.
        let takeover = 3 * (speed.longestWrite + speed.read.upperBound)
        let limit = takeover + (isReported ? 0 : max(4_000, 3 * speed.longestWrite))
        simulation.run(seconds: limit / 1_000 + 2)
        let times = simulation.acquisitions[before...].map { $0 - start }
        #expect(times.count == 1 && times.allSatisfy { $0 <= limit }, "\(label): \(times)")
        Self.expectSteady(&simulation, seconds: 60, speed, label)
      }
    }
  }

  @Test(arguments: [1, 3], [Int64(5), 15]) func aLongPauseBeginsANewTerm(count: Int, seconds: Int64)
    throws
  {
    for seed in Self.seeds {
      var simulation = Self.started(count, Self.fast, seed: seed)
      let paused = try #require(simulation.holder)
      simulation.servers[paused].resumesAt = simulation.now + seconds * 1_000
      simulation.run(seconds: seconds + 1)
      let (terms, probes) = (simulation.acquisitions.count, simulation.probes)
      let hasGap = simulation.servers[paused].core.gapEndedAt != nil
      #expect(terms == (count == 1 && seconds < 10 ? 1 : 2), "seed \(seed)")
      #expect(hasGap == (seconds > 10) && probes == 0, "seed \(seed)")
      Self.expectSteady(&simulation, seconds: 10, Self.fast, "seed \(seed)")
    }
  }

  /// Each holder is slowed down by its own work, so no move helps.
  @Test func movesThatDoNotHelpBecomeRare() {
    var simulation = Self.started(3, Self.fast, seed: 0)
    let busy = Speed(commit: 1...5, response: 1_500...2_000, read: 0...4)
    for _ in 0..<1_800 {
      for index in 0..<3 {
        simulation.servers[index].speed = simulation.holder == index ? busy : Self.fast
      }
      simulation.run(seconds: 1)
    }
    let lateMoves = simulation.acquisitions.count { $0 > 900_000 }
    #expect((1...4).contains(lateMoves))
  }

  @Test func aHolderThatCannotWorkReleasesTheLeaseAndReportsWhy() {
    var simulation = Self.started(1, Self.fast, seed: 0)
    simulation.servers[0].speed.commit = 40_000...40_000
    simulation.run(seconds: 90)
    let (holder, failure) = (simulation.holder, simulation.servers[0].core.failure)
    #expect(holder == nil && failure == "a write of the Lease took 40 s")
    simulation.servers[0].speed = Self.fast
    simulation.run(seconds: 90)
    Self.expectSteady(&simulation, seconds: 10, Self.fast, "recovered")
    let remaining = simulation.servers[0].core.failure
    #expect(remaining == nil)
  }

  @Test func aHolderGivesUpAfterTenSecondsOfFailedRenewals() {
    let second: Int64 = 1_000_000_000
    var core = Self.started(1, Self.fast, seed: 0).servers[0].core
    let results = [14, 16].map { core.givesUp(now: Int64($0) * second) }
    #expect(results == [false, true])
    #expect(core.failure?.hasPrefix("the Lease could not be renewed") == true && !core.keepsLease)
  }
}
