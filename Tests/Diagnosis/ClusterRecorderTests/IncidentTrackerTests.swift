import ClusterChecks
import Foundation
import KubernetesCore
import Testing

@testable import FindingAlerts

struct IncidentTrackerTests {
  private static func fault(
    _ name: String, _ kind: Finding.Kind = .routeBroken, on other: String? = nil
  ) -> Finding {
    Finding(
      .harm, kind, Subject(.services, namespace: "a", name: name), aspect: other ?? "",
      dependencies: other.map { [Subject(.services, namespace: "a", name: $0)] } ?? [], "fails")
  }

  private static func moment(_ minute: Int) -> Incident.Moment {
    Incident.Moment(revision: UInt64(minute), time: Int64(minute) * 60_000)
  }

  /// One character per minute: `x` has the fault, `s` has it while pods start, `?` does not tell.
  @Test(arguments: [
    ("x.x.x", "     "), ("xxx..", " +  -"), ("xx.xx", " +   "), ("sss..", "     "),
    ("ssssss", "     +"), ("xx???x?..", " +      -"), ("xx.x...........", " +            -"),
    ("xx..xx..xx..", " + - +      "),
  ])
  func onlyLastingChangesAreReported(rounds: String, expected: String) {
    var tracker = IncidentTracker(patience: Patience(milliseconds: 60_000))
    let marks = rounds.enumerated().map { minute, round -> String in
      let (closed, candidates) = tracker.update(
        "xs".contains(round) ? [Self.fault("web")] : [], at: Self.moment(minute),
        IncidentTracker.Context(awaitsPods: { _ in round == "s" }, hasEnded: { _ in round != "?" }))
      return !tracker.add(candidates).isEmpty ? "+" : closed.isEmpty ? " " : "-"
    }
    #expect(marks.joined() == expected)
  }

  @Test func anOpenIncidentTakesItsConsequencesAndHidesNoOtherFault() {
    var tracker = IncidentTracker(patience: Patience(milliseconds: 0))
    var present: [Finding] = []
    func opens(_ findings: Finding..., at minute: Int, cause: UInt64? = nil) -> [[String]] {
      present += findings
      var candidates = tracker.update(present, at: Self.moment(minute)).candidates
      for index in candidates.indices { candidates[index].cause = cause }
      return tracker.add(candidates).map { $0.subjects.map(\.name) }
    }
    #expect(opens(Self.fault("route", on: "web"), Self.fault("web"), at: 0) == [["web", "route"]])
    #expect(opens(Self.fault("route", on: "db"), Self.fault("db"), at: 1) == [["db", "route"]])
    #expect(opens(Self.fault("web", .podRejected), at: 2).isEmpty)
    #expect(opens(Self.fault("client", on: "web"), at: 60).isEmpty)
    #expect(opens(Self.fault("web", .podsNotReady), at: 61) == [["web"]])
    #expect(opens(Self.fault("x"), Self.fault("y"), at: 62, cause: 7) == [["x", "y"]])
    #expect(opens(Self.fault("p", on: "q"), Self.fault("q", on: "p"), at: 63) == [["p", "q"]])
    #expect(opens(Self.fault("risk", .podRejected), at: 64, cause: 8) == [["risk"]])
    #expect(opens(Self.fault("user", on: "risk"), at: 65, cause: 8) == [["user"]])
    #expect(opens(Self.fault("risk", .podsNotReady), at: 66).isEmpty)
    #expect(opens(Self.fault("nightly"), at: 600, cause: 7) == [["nightly"]])
    #expect(opens(Self.fault("slow", .podsNotReady), at: 700) == [["slow"]])
    #expect(opens(Self.fault("front", on: "slow"), at: 701) == [["front"]])
    #expect(opens(Self.fault("slow", .statusFailed), at: 715).isEmpty)
    #expect(opens(Self.fault("nightly", .statusFailed), at: 716) == [["nightly"]])
  }

  @Test func aJournalKeepsItsClusterAndTheResourcesThatItsFindingsRead() throws {
    let path = NSTemporaryDirectory() + "incidents-\(UUID())"
    defer { for name in [path, path + ".lock"] { unlink(name) } }
    var finding = Self.fault("web")
    finding.reads = [Subject(.secrets, namespace: "a", name: "tls")]
    var journal = IncidentJournal()
    journal.cluster = "one"
    journal.open = [
      Incident(root: finding, findings: [finding], start: Self.moment(1), opened: Self.moment(1))
    ]
    try journal.write(to: path)
    let store = try AlertStore(path: path, scope: "all") { _ in }
    #expect(store.journal.open.first?.root.reads.map(\.resource) == ["secrets"])
    #expect(throws: (any Error).self) { try store.bind(toCluster: "two") }
    try store.bind(toCluster: "one")
  }

  @Test func aJournalOfVersionOneContinuesAndAnotherFileIsLeftAlone() throws {
    let path = NSTemporaryDirectory() + "incidents-\(UUID())"
    defer { for name in [path, path + ".lock"] { unlink(name) } }
    let finding = """
      {"severity":"harm","type":"routeBroken","resource":"services","namespace":"a","name":"web",
       "count":1,"aspect":"","message":"fails"}
      """
    try """
    {"version":1,"scope":"all","position":{"revision":3,"time":3},"closed":[],"unsent":["{}"],
     "open":[{"root":\(finding),"findings":[\(finding)],"start":{"revision":1,"time":1},
       "opened":{"revision":2,"time":2},"cause":1,"relapsed":false}]}
    """.write(toFile: path, atomically: true, encoding: .utf8)
    #expect(throws: (any Error).self) { try AlertStore(path: path, scope: "other") { _ in } }
    let journal = try IncidentJournal(path: path)
    try journal.write(to: path)
    #expect(try IncidentJournal(path: path) == journal && journal.unsent == ["{}"])
    var tracker = IncidentTracker(patience: Patience(milliseconds: 0), open: journal.open)
    #expect(tracker.update([Self.fault("web")], at: Self.moment(1)).candidates.isEmpty)
    #expect(tracker.update([], at: Self.moment(2)).closed.map(\.id) == ["services/a/web@2"])
    try "{}".write(toFile: path, atomically: true, encoding: .utf8)
    #expect(throws: (any Error).self) { try IncidentJournal(path: path) }
  }
}
