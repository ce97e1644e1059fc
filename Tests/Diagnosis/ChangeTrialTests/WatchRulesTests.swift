import Testing

@testable import ChangeTrial

struct WatchRulesTests {
  /// One character for each second. The cluster is `r` rolling, `g` rolling with a gap, `f` faulty
  /// or `.` calm; a run of the verification is `+` passed, `-` failed or ` ` absent. The last
  /// character of each lasts.
  private func verdict(
    _ goal: WatchRules.Goal, cluster: String, runs: String? = nil, timeout: Int64 = 100
  ) -> (WatchRules.Verdict?, second: Int) {
    func mark(_ text: String, _ second: Int) -> Character? { text.prefix(second + 1).last }
    var rules = WatchRules(goal: goal, timeout: timeout * 1_000, verifies: runs != nil)
    for second in 0..<1_000 {
      let (time, state) = (Int64(second) * 1_000, mark(cluster, second))
      rules.observe(
        isRolling: state == "r" || state == "g", hasFaults: state == "f",
        isInterrupted: state == "g", at: time)
      if let run = runs.flatMap({ mark($0, second) }), run != " " {
        rules.record(runFrom: time, passed: run == "+")
      }
      if let verdict = rules.verdict(at: time) { return (verdict, second) }
    }
    return (nil, 0)
  }

  private func times(_ count: Int, _ mark: String) -> String {
    String(repeating: mark, count: count)
  }

  @Test func theDurationStartsWhenTheRolloutsHaveEnded() {
    #expect(verdict(.hold(20_000), cluster: "rrr.") == (.passed, 23))
    #expect(verdict(.hold(20_000), cluster: "rrr...r.") == (.passed, 27))
    #expect(verdict(.hold(0), cluster: ".") == (.passed, 5))
    #expect(verdict(.hold(0), cluster: "r") == (.timedOut, 100))
  }

  @Test func aPendingFaultProlongsTheWatchUpToTheTimeout() {
    #expect(verdict(.hold(2_000), cluster: ".ffffff.") == (.passed, 12))
    #expect(verdict(.hold(2_000), cluster: times(500, "ff.")) == (.passed, 100))
  }

  @Test func theLastRunStartsAfterTheDuration() {
    #expect(verdict(.hold(8_000), cluster: ".", runs: "+++++++   +") == (.passed, 10))
  }

  @Test func failuresInACalmClusterCountIfTheyAreCloseOrFrequent() {
    #expect(verdict(.hold(30_000), cluster: ".", runs: "-") == (.verificationFailed, 6))
    #expect(verdict(.hold(30_000), cluster: ".", runs: "++++++-+") == (.passed, 30))
    #expect(verdict(.hold(30_000), cluster: ".", runs: "++++++-+-+") == (.verificationFailed, 8))
    #expect(
      verdict(.hold(30_000), cluster: ".", runs: times(9, "+++-")) == (.verificationFailed, 15))
    #expect(verdict(.hold(60_000), cluster: ".", runs: times(9, "+++++++-") + "+").0 == .passed)
  }

  @Test func failuresDuringARolloutMustLastAndOutlastAGap() {
    #expect(verdict(.hold(0), cluster: "r", runs: "++-") == (.verificationFailed, 12))
    #expect(verdict(.hold(0), cluster: times(20, "r") + ".", runs: times(9, "-+")).0 == .passed)
    let gap = times(40, "g")
    #expect(verdict(.hold(0), cluster: gap + ".", runs: times(42, "-") + "+") == (.passed, 45))
    #expect(verdict(.hold(0), cluster: gap + "f", runs: "-") == (.verificationFailed, 49))
  }

  @Test func aRecoveryNeedsCalmAndAPassAfterIt() {
    #expect(verdict(.recover(60_000), cluster: "rrff.", runs: "+") == (.passed, 9))
    #expect(verdict(.recover(60_000), cluster: ".", runs: times(30, "-") + "+") == (.passed, 30))
    #expect(verdict(.recover(60_000), cluster: ".", runs: "-") == (.verificationFailed, 65))
    #expect(verdict(.recover(60_000), cluster: "rrf", runs: "+") == (.timedOut, 67))
    #expect(verdict(.recover(60_000), cluster: "r", runs: "+") == (.timedOut, 100))
  }
}
