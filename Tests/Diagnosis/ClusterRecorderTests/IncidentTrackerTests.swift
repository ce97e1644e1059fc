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
      tracker.update(
        "xs".contains(round) ? [Self.fault("web")] : [], at: Self.moment(minute),
        IncidentTracker.Context(awaitsPods: { _ in round == "s" }, hasEnded: { _ in round != "?" }))
      let (opened, closed) = tracker.explained(by: nil)
      return !opened.isEmpty ? "+" : closed.isEmpty ? " " : "-"
    }
    #expect(marks.joined() == expected)
  }

  @Test func anOpenIncidentTakesItsConsequencesAndHidesNoOtherFault() {
    var tracker = IncidentTracker(patience: Patience(milliseconds: 0))
    var present: [Finding] = []
    func opens(_ findings: Finding..., at minute: Int, cause: UInt64? = nil) -> [[String]] {
      present += findings
      tracker.update(present, at: Self.moment(minute))
      return tracker.explained(by: cause).opened.joined().map { $0.subjects.map(\.name) }.sorted {
        $0.lexicographicallyPrecedes($1)
      }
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

  @Test func aPostedIncidentKeepsItsUrgency() {
    var tracker = IncidentTracker(patience: Patience(milliseconds: 0))
    var (stuck, down) = (Self.fault("web", .podsNotReady), Self.fault("web", .podsNotReady))
    (stuck.count, down.isDown) = (2, true)
    let risk = Self.fault("web", .referenceMissing)
    let posted = [[risk], [risk, stuck], [risk, down], [risk, stuck], [risk, down]].map { present in
      tracker.update(present, at: Self.moment(tracker.open.count))
      return tracker.explained(by: 1).opened.joined().map(\.urgency)
    }
    #expect(posted == [[.risk], [.degraded], [.outage], [], []])
    #expect(tracker.open.map(\.urgency) == [.risk, .degraded, .outage])
  }

  @Test func aSearchThatNeverEndsDelaysOnlyItsMessage() throws {
    var tracker = IncidentTracker(patience: Patience(milliseconds: 0))
    tracker.update([Self.fault("a")], at: Self.moment(0))
    #expect(tracker.messages(at: 0, budget: 20).opened.isEmpty)
    tracker.update([Self.fault("b")], at: Self.moment(1))
    #expect(tracker.closed.map(\.isUnposted) == [true])
    let waiting = tracker.messages(at: 19, budget: 20)
    #expect(waiting.opened.isEmpty && waiting.closed.isEmpty)

    // A restart posts both too.
    var journal = IncidentJournal()
    (journal.open, journal.closed) = (tracker.open, tracker.closed)
    journal = try JSONDecoder().decode(IncidentJournal.self, from: JSONEncoder().encode(journal))
    var restarted = IncidentTracker(
      patience: Patience(), open: journal.open, closed: journal.closed)
    #expect(restarted.explained(by: nil).opened.count == 2)

    let due = tracker.messages(at: 20, budget: 20)
    #expect(due.opened.joined().map(\.root.subject.name) == ["a"] && due.closed.count == 1)
    #expect(due.opened.joined().allSatisfy { $0.end == nil })
    #expect(tracker.messages(at: 39, budget: 20).opened.joined().map(\.root.subject.name) == ["b"])
  }

  @Test func aRelapseIgnoresTheSearchOfTheFirstFault() throws {
    var tracker = IncidentTracker(patience: Patience(milliseconds: 120_000))
    for minute in 0...2 { tracker.update([Self.fault("web")], at: Self.moment(minute)) }
    var stale = try #require(tracker.searches(for: SearchInterest(), at: 0).first)
    stale.search.time = 0
    tracker.update([], at: Self.moment(3))
    tracker.update([Self.fault("web")], at: Self.moment(4))
    tracker.learn(Explanation(cause: 1), of: stale)
    #expect(tracker.explained(by: 4).opened.joined().map(\.cause) == [4])
  }

  @Test func anEditWithdrawsTheUndoUntilTheNextSearch() throws {
    var (tracker, interest) = (
      IncidentTracker(patience: Patience(milliseconds: 0)), SearchInterest()
    )
    interest.includesPresent = true
    tracker.update([Self.fault("web")], at: Self.moment(0))
    var searched = try #require(tracker.open.first)
    searched.search.time = 0
    tracker.learn(Explanation(undoCommand: "revert"), of: searched)
    tracker.noteEdits(of: [Self.fault("other").subject])
    #expect(tracker.open[0].isExplained && tracker.searches(for: interest, at: 0).isEmpty)
    tracker.noteEdits(of: [Self.fault("web").subject])
    #expect(tracker.open[0].explanation?.undoCommand == nil && !tracker.open[0].isExplained)
    #expect(tracker.searches(for: interest, at: 0).count == 1)
    let results = try (0..<4).map { _ in
      searched = try #require(tracker.open.first)
      searched.search.time = 0
      tracker.noteEdits(of: [Self.fault("web").subject])
      tracker.learn(Explanation(undoCommand: "revert"), of: searched)
      return tracker.open[0].isExplained
    }
    #expect(results == [false, false, true, false])
  }

  @Test func aTrackerTakesTheEndThatALessPatientOneHasFound() {
    var trackers = [0, 120_000].map { IncidentTracker(patience: Patience(milliseconds: $0)) }
    for minute in 1...5 {
      for index in trackers.indices {
        trackers[index].update(minute < 5 ? [Self.fault("web")] : [], at: Self.moment(minute))
      }
    }
    var page = trackers[1]
    page.adopt(closed: trackers[0].closed, through: 4)
    #expect(page.open.count == 1 && page.closed.isEmpty)
    for _ in 0..<2 { page.adopt(closed: trackers[0].closed, through: 5) }
    #expect(page.open.isEmpty && page.closed.map(\.id) == ["services/a/web@1"])

    var journal = IncidentJournal()
    (journal.closed, journal.position) = (trackers[0].closed, Self.moment(9))
    let adopted = ["a", "b"].map { namespace in
      var resumed = journal
      resumed.closed = []
      var follower = FindingFollower(
        .init(namespace: namespace, gate: FindingGate()), resuming: resumed)
      _ = follower.adoptPast(of: journal)
      return follower.closed.count
    }
    #expect(adopted == [1, 0])
  }

  @Test func aPendingFaultIsKeptAtOnceAndFoundByAnyOfItsRevisions() {
    var tracker = IncidentTracker(patience: Patience(milliseconds: 120_000), keepsPending: true)
    let web = Self.fault("web").subject
    func found(at minute: Int) -> UInt64? {
      tracker.incident(of: web, at: Self.moment(minute))?.start.revision
    }
    tracker.update([Self.fault("web"), Self.fault("route", on: "web")], at: Self.moment(1))
    #expect(tracker.pending.map(\.subjects.count) == [2] && tracker.open.isEmpty)
    tracker.update([], at: Self.moment(2))
    for minute in 5...7 { tracker.update([Self.fault("web")], at: Self.moment(minute)) }
    #expect(tracker.pending.isEmpty && tracker.brief.count == 1 && tracker.open.count == 1)
    #expect([0, 1, 3, 5, 9].map(found) == [nil, 1, nil, 5, 5])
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
    tracker.update([Self.fault("web")], at: Self.moment(1))
    #expect(tracker.explained(by: nil).opened.isEmpty && tracker.open.map(\.urgency) == [.outage])
    tracker.update([], at: Self.moment(2))
    #expect(tracker.explained(by: nil).closed.map(\.id) == ["services/a/web@2"])
    try "{}".write(toFile: path, atomically: true, encoding: .utf8)
    #expect(throws: (any Error).self) { try IncidentJournal(path: path) }
  }
}

extension IncidentTracker {
  /// Ends every search with one cause, and returns the messages.
  mutating func explained(by cause: UInt64?) -> (opened: [[Incident]], closed: [Incident]) {
    for var incident in searches(for: SearchInterest(), at: 0).sorted(by: { $0.id < $1.id }) {
      incident.search.time = 0
      learn(Explanation(cause: cause), of: incident)
    }
    return messages(at: 0, budget: 1)
  }
}
