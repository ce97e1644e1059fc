import JSONDocument
import Keyspace
import LogTools
import TestSupport
import Testing

@testable import HistoryFixtures

@Suite struct ChangeSetTests {
  private static let helm: Provenance = Provenance(user: "ci", agent: "Helm/4.2.0", verb: "update")
  private static let minute: UInt64 = 60_000

  private static func kubectl(_ user: String, session: String?) -> Provenance {
    let agent = "kubectl/v1.36.0 (linux/amd64) kubernetes/abc"
    let run = session.flatMap { ClientSession(command: "kubectl apply", id: $0) }
    return Provenance(user: user, agent: run?.appended(to: agent) ?? agent, verb: "patch")
  }

  private static func record(_ release: String, _ version: Int, _ status: String?) -> (
    String, JSONValue?
  ) {
    let value = status.map { status -> JSONValue in
      let labels: JSONValue = [
        "name": .string(release), "version": .string(String(version)), "status": .string(status),
      ]
      return ["metadata": ["labels": labels]]
    }
    return ("secrets/a/sh.helm.release.v1.\(release).v\(version)", value)
  }

  private static func managed(_ name: String, by release: String) -> (String, JSONValue?) {
    let annotations: JSONValue = [
      "meta.helm.sh/release-name": .string(release), "meta.helm.sh/release-namespace": "a",
    ]
    return ("configmaps/a/\(name)", ["metadata": ["annotations": annotations]])
  }

  private func shape(_ sets: [ChangeSet]) -> [String] {
    sets.map { "\($0.title) \($0.changes.map(\.event.revision))" }
  }

  @Test func classifiesWriters() {
    let system = "system:serviceaccount:kube-system:"
    let operatorAccount = "system:serviceaccount:db:operator"
    let lease = "leases.coordination.k8s.io/a/l"
    let table: [(user: String, agent: String, key: String, subresource: String, expected: Bool)] = [
      ("alice", "kubectl/v1", "pods/a/p", "", true),
      ("alice", "kubectl/v1", "pods/a/p", "status", true),
      ("alice", "kubectl/v1", "events/a/e", "", false),
      ("alice", "kubectl/v1", "allocations/ports/x", "", false),
      ("alice", "kubelet/n", "secrets/a/s", "", true),
      ("admin", "kubelet/n", "pods/a/p", "status", false),
      ("admin", "taffrail", "nodes//hollow-1", "status", false),
      (system + "job-controller", "kube-controller-manager", "pods/a/p", "", false),
      (system + "deployer", "kubectl/v1", "pods/a/p", "", true),
      (operatorAccount, "manager/v0", "pods/a/p", "", true),
      (operatorAccount, "manager/v0", "widgets.example.com/a/w", "status", false),
      (operatorAccount, "manager/v0", lease, "", false),
      ("system:node:n", "kubelet/n", "pods/a/p", "", false),
      ("system:kube-scheduler", "kube-scheduler", "pods/a/p", "binding", false),
      ("system:taffrail:manifests", "manifests", "pods/a/p", "", true),
      ("", "", "pods/a/p", "", false),
    ]
    for row in table {
      let event = LoggedEvent(
        revision: 2, kind: .put, key: Key(row.key), value: [], previousRevision: 1,
        provenance: Provenance(
          user: row.user, agent: row.agent, verb: "update", subresource: row.subresource),
        timeMilliseconds: 0)
      #expect(event.isExternal == row.expected, "\(row)")
    }
  }

  @Test func aSessionSurvivesStorageAndTheAPIWithoutChangingTheAgent() async throws {
    try await TestHistory.run { history in
      let session = try #require(ClientSession(command: "kubectl (x); \u{1B}y", id: "1-a)"))
      #expect([session.command, session.id] == ["kubectl x y", "1-a"])
      let agent = "tool/1 (linux; amd64)"
      for stored in [session.appended(to: agent), agent] {
        let revision = try await history.commit(
          "pods/a/p", [:], by: Provenance(user: "u", agent: stored, verb: "update"), at: 0)
        let change = try #require(try await history.source().changes(at: revision).first)
        let event = Change(json: change.json).event
        #expect(event.provenance.agent == agent)
        #expect(event.session == (stored == agent ? nil : session))
      }
    }
  }

  @Test func helmRunsSpanWaitsAndStayApart() async throws {
    try await TestHistory.run { history in
      let steps: [(minutes: UInt64, write: (String, JSONValue?))] = [
        (0, ("namespaces//a", [:])),
        (0, Self.record("web", 1, "pending-install")),
        (0, Self.record("db", 1, "pending-install")),
        (0, Self.managed("web", by: "web")),
        (0, Self.managed("db", by: "db")),
        (0, Self.record("db", 1, "deployed")),
        // A hook after a long wait, and an upgrade that follows at once.
        (50, Self.record("web", 1, "pending-install")),
        (50, ("jobs.batch/a/hook", [:])),
        (100, Self.record("web", 1, "deployed")),
        (100, Self.record("web", 2, "pending-upgrade")),
        (100, Self.managed("new", by: "web")),
        (105, Self.record("web", 2, "failed")),
        (105, ("configmaps/a/new", nil)),
        // --history-max prunes before the run, which is then killed.
        (105, Self.record("web", 1, nil)),
        (105, Self.record("web", 3, "pending-rollback")),
        (106, Self.record("db", 1, "uninstalling")),
        (106, ("configmaps/a/db", nil)),
        (110, Self.record("db", 1, nil)),
      ]
      for (minutes, (key, value)) in steps {
        try await history.commit(key, value, by: Self.helm, at: minutes * Self.minute)
      }
      let source = history.source()
      let sets = try await source.changeSets(ChangeQuery())
      #expect(
        shape(sets) == [
          "helm install web [1, 2, 4, 7, 8, 9]", "helm install db [3, 5, 6]",
          "helm upgrade web (failed) [10, 11, 12, 13]", "helm rollback web (pending) [14, 15]",
          "helm uninstall db [16, 17, 18]",
        ])
      #expect(sets.dropFirst().first?.summary == "helm install db: configmaps/a/db created")
      // The last write is more than a horizon after the first.
      for revision: Revision in [1, 9] {
        #expect(shape([try await source.changeSet(containing: revision)]) == shape([sets[0]]))
      }
      var filter = LogFilter()
      filter.resources = ["jobs.batch"]
      #expect(try await source.changeSets(ChangeQuery(filter)) == [sets[0]])
    }
  }

  @Test func concurrentRevertsStayApartAndWhole() async throws {
    try await TestHistory.run { history in
      for name in ["a", "b", "a"] {
        let revert = Provenance(
          user: "u", agent: "taffrail-revert", verb: "update", reason: "revert of \(name)")
        try await history.commit("services/a/\(name)", [:], by: revert, at: 0)
      }
      #expect(
        shape(try await history.source().changeSets(ChangeQuery())) == [
          "taffrail-revert [1, 3]", "taffrail-revert [2]",
        ])
    }
  }

  @Test func writesWithoutASessionFormBursts() async throws {
    try await TestHistory.run { history in
      let steps: [(user: String, name: String, milliseconds: UInt64)] = [
        ("alice", "a", 0), ("bob", "x", 10), ("alice", "b", 20), ("bob", "y", 30),
        ("alice", "a", 300), ("alice", "b", 320), ("alice", "c", 5_000),
      ]
      for step in steps {
        try await history.commit(
          "configmaps/a/\(step.name)", [:], by: Self.kubectl(step.user, session: nil),
          at: step.milliseconds)
      }
      #expect(
        shape(try await history.source().changeSets(ChangeQuery())) == [
          "kubectl [1, 3]", "kubectl [2, 4]", "kubectl [5, 6]", "kubectl [7]",
        ])
    }
  }

  @Test(arguments: [1, 2] as [UInt64])
  func everyQueryFindsTheSameRuns(seed: UInt64) async throws {
    try await TestHistory.run { history in
      var random = SplitMix64(seed: seed)
      var runs: [Int: [Revision]] = [:]
      var active = [0, 1, 2]
      var time: UInt64 = 0
      var builtIn: Revision = 0
      for step in 0..<60 {
        time += UInt64.random(in: 0..<30_000, using: &random)
        if step % 25 == 24 {
          time += 300 * Self.minute
          active = active.map { $0 + 1_000 * step }
        }
        builtIn = try await history.commit(
          "pods/a/p", [:], by: Provenance(user: "system:node:n", verb: "patch"), at: time)
        let slot = Int.random(in: 0..<3, using: &random)
        let key = "configmaps/\(Bool.random(using: &random) ? "a" : "b")/c\(step % 4)"
        runs[active[slot], default: []].append(
          try await history.commit(
            key, ["step": .int(Int64(step))],
            by: Self.kubectl(slot == 0 ? "bob" : "alice", session: "s\(active[slot])"), at: time))
        if Int.random(in: 0..<4, using: &random) == 0 { active[slot] += 3 }
      }
      let expected = runs.values.sorted { $0[0] < $1[0] }
      var limits = HistoryQueries.Limits()
      limits.scannedRevisions = 16
      let source = history.source(limits: limits)
      func revisions(_ sets: [ChangeSet]) -> [[Revision]] {
        sets.map { $0.changes.map(\.event.revision) }
      }
      let all = try await source.changeSets(ChangeQuery(limit: 7))
      #expect(revisions(all) == expected)
      for count in [0, 1, 5, 1_000] {
        #expect(
          revisions(try await source.changeSets(ChangeQuery(limit: 3), last: count))
            == expected.suffix(count))
      }
      #expect(
        revisions(try await source.changeSets(ChangeQuery(after: 40, through: 60)))
          == expected.filter { $0.contains { (41...60).contains($0) } })
      for run in expected {
        let set = try await source.changeSet(containing: run[run.count / 2])
        #expect(revisions([set]) == [run])
        #expect(
          set.changes.allSatisfy {
            $0.event.object != nil && ($0.previous != nil) == ($0.event.previousRevision > 0)
          })
      }
      let hidden = try await history.source(TestHistory.Tenant(namespace: "a"))
        .changeSets(ChangeQuery())
      let visible: [Revision] = all.flatMap(\.changes).map(\.event)
        .filter { $0.objectName.hasPrefix("configmaps/a/") }.map(\.revision)
      #expect(revisions(hidden).joined().sorted() == visible.sorted())
      do {
        _ = try await source.changeSet(containing: builtIn)
        Issue.record("a kubelet's write belongs to no set")
      } catch let error as LogToolError {
        #expect(error.kind == .invalid)
      }
    }
  }
}
