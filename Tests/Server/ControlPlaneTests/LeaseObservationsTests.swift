import Testing

@testable import ControlPlane

struct LeaseObservationsTests {
  @Test func aKubeletHasStoppedAfterTwoMissedRenewals() {
    let start = ContinuousClock.now
    var leases = LeaseObservations()
    let steps: [(seconds: Int, version: String, expected: LeaseObservations.Verdict)] = [
      (0, "1", .undecided), (9, "2", .renewed),
      // A renewal starts a new series, and so does a long pause.
      (40, "2", .undecided), (61, "2", .undecided), (62, "2", .silent), (300, "3", .undecided),
    ]
    for step in steps {
      let verdict = leases.observe(
        node: "a", version: step.version, now: start + .seconds(step.seconds))
      #expect(verdict == step.expected, "\(step)")
    }
  }

  @Test func aSlowStoreGivesAKubeletMoreTime() {
    let start = ContinuousClock.now
    var leases = LeaseObservations()
    let verdicts = [0, 39, 40].map {
      leases.observe(node: "a", version: "1", now: start + .seconds($0), readTime: .seconds(9))
    }
    #expect(verdicts == [.undecided, .undecided, .silent])
  }
}
