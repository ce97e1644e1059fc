import JSONDocument
import Keyspace
import KubernetesCore
import TestSupport
import Testing
import YAMLDocument

@testable import HistoryFixtures
@testable import LogHistory
@testable import LogTools

struct HistoryQueryTests {
  private static let tight: HistoryQueries.Limits = {
    var limits = HistoryQueries.Limits()
    (limits.scannedRevisions, limits.pageBytes, limits.countRows) = (70, 600, 6)
    return limits
  }()

  /// Writes 150 transactions; those in namespace `b` depend on `variant`.
  private func populate(_ history: TestHistory, variant: Int) async throws {
    for step in 1...150 {
      let value: JSONValue = ["metadata": ["labels": ["odd": "\(step % 2)"]], "step": "\(step)"]
      if step % 5 == 0 {
        try await history.write("pods/a/p\(step % 4)", "configmaps/a/c", value: value, cause: 3)
      } else if step % 3 == 0 {
        try await history.write("pods/a/p\(step % 4)", value: value, user: "bob")
      } else if variant == 0 {
        try await history.write("pods/b/p0", value: value)
      } else {
        try await history.write("pods/b/q\(step)", "secrets/b/s", user: "eve", cause: 3)
      }
    }
  }

  private func filters() throws -> [LogFilter] {
    var filters = [LogFilter](repeating: LogFilter(), count: 6)
    filters[1].user = "bob"
    filters[2].resources = ["pods"]
    filters[3].reference = ObjectReference(resource: "pods", namespace: "a", name: "p0")
    filters[4].labels = try LabelSelector(parsing: "odd=1")
    filters[5].sinceMilliseconds = TestHistory.epoch + 40_000
    filters[5].namespace = "a"
    return filters
  }

  @Test func pagesCoverEachMatchingChangeOnce() async throws {
    try await TestHistory.run { history in
      try await populate(history, variant: 1)
      let all = try await history.source().changes(ChangeQuery(limit: 1000, includesValues: true))
      #expect(all.changes.count == 260 && all.next == nil)
      let source = history.source(limits: Self.tight)
      for filter in try filters() {
        let expected = all.changes.filter {
          filter.matches($0.event) && filter.matchesValues($0.event, previous: $0.previous)
        }.map(\.withoutValues)
        #expect(!expected.isEmpty)
        for (limit, newestFirst) in [(3, false), (3, true), (500, false), (500, true)] {
          var found: [Change] = []
          try await source.forEachPage(ChangeQuery(filter, newestFirst: newestFirst, limit: limit))
          {
            found += $0
            return true
          }
          #expect(found == (newestFirst ? expected.reversed() : expected), "\(filter)")
        }
        let counts = try await source.allCounts(ChangeQuery(filter), bucketMilliseconds: 10_000)
        #expect(counts.total.events == expected.count)
        #expect(counts.buckets.values.map(\.events).reduce(0, +) == expected.count)
      }
      var query = ObjectQuery(revision: 100)
      query.limit = 7
      let keys = Set(all.changes.filter { $0.event.revision <= 100 }.map(\.event.key)).sorted()
      #expect(try await source.allObjects(query).objects.map(\.key) == keys)
    }
  }

  /// Two histories that differ only in hidden writes must give the same responses, tokens included.
  @Test func responsesDoNotDependOnHiddenWrites() async throws {
    func transcript(variant: Int) async throws -> [JSONValue] {
      try await TestHistory.run { history in
        try await populate(history, variant: variant)
        let source = history.source(TestHistory.Tenant(namespace: "a"), limits: Self.tight)
        var responses: [JSONValue] = []
        var hidden = LogFilter()
        hidden.reference = ObjectReference(resource: "pods", namespace: "b", name: "p0")
        for filter in try filters() + [hidden] {
          for (limit, newestFirst) in [(2, false), (500, false), (500, true)] {
            let query = ChangeQuery(filter, newestFirst: newestFirst, limit: limit)
            responses.append(try await source.changes(query).json)
            responses.append(try await source.counts(query, bucketMilliseconds: 60_000).json)
          }
        }
        var query = ObjectQuery()
        for limit in [1, 5, 100] {
          query.limit = limit
          responses.append(try await source.objects(query).json)
        }
        responses.append(try await source.effects(of: 3).json)
        #expect(try await source.lastChange(of: Key("pods/b/p0"), notAfter: .max) == nil)
        await #expect(throws: LogToolError.self) { try await source.changes(at: 1) }
        return responses
      }
    }
    let (first, second) = (try await transcript(variant: 0), try await transcript(variant: 1))
    #expect(first == second)
    #expect(!JSONValue.array(first).text.contains("/b/"))
  }

  @Test func tracesCollapseHiddenLinksAndEndWithTheReason() async throws {
    try await TestHistory.run { history in
      try await history.write("pods/a/root", reason: "no heartbeat for 40 s")
      try await history.write("pods/b/x", cause: 1, reason: "hidden reason")
      try await history.write("pods/b/y", cause: 2)
      try await history.write("pods/a/leaf", cause: 3)
      try await history.write("pods/b/z", cause: 1)
      try await history.write("pods/a/loop", cause: 9)
      func shape(_ text: String) -> [String] {
        text.replacing(#/  \d\d:.*update  |: created/#, with: "|").split(separator: "\n").map(
          String.init)
      }
      let tenant = history.source(TestHistory.Tenant(namespace: "a"))
      let hidden = "└─ 3  (hidden: you may not list this object)"
      #expect(
        shape(TraceText.causes(try await tenant.causes(of: 4, key: nil))) == [
          "4|pods/a/leaf|", hidden, "   └─ 1|pods/a/root|", "      └─ no heartbeat for 40 s",
        ])
      #expect(
        shape(TraceText.effects(try await tenant.effects(of: 1))) == [
          "1|pods/a/root| (no heartbeat for 40 s)", hidden, "   └─ 4|pods/a/leaf|",
        ])
      let tree = try await history.source().effects(of: 1)
      #expect(
        shape(TraceText.effects(tree)).dropFirst() == [
          "├─ 2|pods/b/x| (hidden reason)", "│  └─ 3|pods/b/y|", "│     └─ 4|pods/a/leaf|",
          "└─ 5|pods/b/z|",
        ])
      #expect(CausalTrace(json: tree.json).json == tree.json)
      #expect(try await tenant.causes(of: 6, key: nil).links.count == 1)
      var limits = HistoryQueries.Limits()
      limits.links = 2
      let short = history.source(limits: limits)
      for trace in [try await short.causes(of: 4, key: nil), try await short.effects(of: 1)] {
        #expect(trace.isTruncated && trace.links.count == 2)
      }
    }
  }

  @Test func versionsBeforeTheFirstVisibleRevisionStayHidden() async throws {
    try await TestHistory.run { history in
      try await history.write("configmaps/a/c", value: ["data": "earlier tenant"])
      try await history.write("configmaps/a/c", value: ["data": "now"])
      let source = history.source(TestHistory.Tenant(namespace: "a", since: 2))
      let page = try await source.changes(ChangeQuery(includesValues: true))
      #expect(page.changes.map(\.event.revision) == [2] && !page.json.text.contains("earlier"))
      #expect(try await source.objects(ObjectQuery(revision: 1)).objects == [])
    }
  }

  @Test func onlyPureLeaseRenewalsAreLeftOut() async throws {
    try await TestHistory.run { history in
      for (holder, time) in [("a", "1"), ("a", "2"), ("b", "3"), ("b", "4")] {
        try await history.write(
          "leases.coordination.k8s.io/a/l",
          value: [
            "metadata": ["annotations": ["taffrail.dev/fenced-renewal": "\(time)"]],
            "spec": ["holderIdentity": "\(holder)", "renewTime": "\(time)"],
          ])
      }
      var filter = LogFilter()
      filter.includesLeaseRenewals = false
      let page = try await history.source().changes(ChangeQuery(filter))
      #expect(page.changes.map(\.event.revision) == [1, 3])
    }
  }

  @Test func blameNamesTheLastWriterOfEachField() async throws {
    try await TestHistory.run { history in
      let a: JSONValue = ["name": "a", "image": "1"]
      let versions: [(String, JSONValue?)] = [
        ("earlier", ["kind": "Pod"]), ("earlier", nil),
        ("alice", ["kind": "Pod", "n": 1, "list": [a], "text": "x\ny\n"]),
        ("bob", ["kind": "Pod", "n": 2, "list": [["name": "b"], a], "text": "x\ny\n"]),
        ("carol", ["kind": "Pod", "n": 1, "list": [["name": "b"], a], "text": "x\ny\n", "e": []]),
        ("dave", nil),
      ]
      for (user, value) in versions {
        try await history.write("pods/a/p", value: value, user: user)
      }
      let pod = ObjectReference(resource: "pods", namespace: "a", name: "p")
      let blame = try await Blame(of: pod, at: .max, in: history.source())
      #expect(blame.deletion?.revision == 6)
      #expect(
        blame.json.map { "\($0["path"]?.stringValue ?? "") \($0["user"]?.stringValue ?? "")" } == [
          "e carol", "kind alice", "list[b].name bob", "list[a].image alice", "list[a].name alice",
          "n carol", "text alice",
        ])
      let yaml = blame.text.split(separator: "\n").dropFirst().map {
        $0.drop { $0 != "|" }.dropFirst(2) + "\n"
      }
      #expect(yaml.joined() == YAMLText.render(versions[4].1 ?? .null))
    }
  }

  @Test func diffReportsNetChangesWithTheirAuthors() async throws {
    try await TestHistory.run { history in
      let start = try await history.write(
        "pods/a/changed", "pods/a/deleted", "pods/a/again", "pods/a/undone", "secrets/a/s",
        value: ["data": ["k": "one", "l": "one"]])
      let other: JSONValue = ["data": ["k": "two", "l": "one"]]
      try await history.write(
        "pods/a/changed", "pods/a/undone", "secrets/a/s", value: other, user: "bob")
      try await history.write("pods/a/undone", value: ["data": ["k": "one", "l": "one"]])
      try await history.write("pods/a/new", "pods/a/brief", user: "carol")
      try await history.write(
        "pods/a/deleted", "pods/a/again", "pods/a/brief", value: nil, user: "dave")
      try await history.write("pods/a/again", value: other)
      try await history.write(
        "pods/a/changed", "secrets/a/s", value: ["data": ["k": "two", "l": "\u{1B}"]], user: "eve")
      var diff = RangeDiff()
      let page = try await history.source().changes(ChangeQuery(after: start, includesValues: true))
      for change in ChangePage(json: page.json).changes { diff.add(change) }
      #expect(
        diff.objects.map { $0.text(wide: false) }.joined() == #"""
          recreated pods/a/again  [6, alice]
              data.k: "one" → "two"  [6, alice]
          changed pods/a/changed  [7, eve]
              data.k: "one" → "two"  [2, bob]
              data.l: "one" → "\u001b"  [7, eve]
          deleted pods/a/deleted  [5, dave]
          created pods/a/new  [4, carol]
          changed secrets/a/s  [7, eve]
              data.k: "(redacted old value)" → "(redacted)"  [2, bob]
              data.l: "(redacted old value)" → "(redacted)"  [7, eve]

          """#)
    }
  }

  @Test func compactionCutsChainsAndBlameButKeepsTheState() async throws {
    try await TestHistory.run { history in
      try await history.write("pods/a/p", value: ["a": 1, "b": 1])
      try await history.write("pods/a/p", value: ["a": 2, "b": 1])
      try await history.write("pods/a/other")
      try await history.write("pods/a/p", value: ["a": 2, "b": 2], cause: 1)
      _ = try await history.replica.compact(to: 3, timeMilliseconds: TestHistory.epoch + 5_000)
      let source = history.source()
      try await eventually { try await source.moment(.latest).retained.lowerBound >= 3 }
      let pod = ObjectReference(resource: "pods", namespace: "a", name: "p")
      let chains = try await source.chains(of: pod, at: .max)
      #expect(chains.map { $0.links.last?.content } == [.compacted])
      let blame = try await Blame(of: pod, at: .max, in: source).json
      #expect(blame.map { [$0["notAfter"], $0["revision"]] } == [[2, nil], [nil, 4]])
      #expect(try await source.objects(ObjectQuery(revision: 3)).objects.map(\.revision) == [3, 2])
      #expect(try await source.changes(at: 2).first?.summary.hasSuffix("is compacted") == true)
      let error = await #expect(throws: LogToolError.self) {
        try await source.changes(ChangeQuery(after: 1))
      }
      #expect(error?.kind == .compacted)
    }
  }
}
