import Foundation
import Keyspace
import Testing

@testable import EtcdStore

/// The parts that need no etcd.
struct EtcdLayoutTests {
  private let layout: EtcdLayout = EtcdLayout(prefix: "/t/")

  /// Later builds must keep reading these bytes.
  @Test func layoutVersion1IsStable() {
    let author = Provenance(user: "u", verb: "v", cause: 2)
    let transaction = Transaction(["a": "x$y", "b": nil], id: 0x4001, by: author, time: 3)
    let request = layout.request(for: transaction, formatRevision: 1, checked: 1)
    let record: [UInt8] =
      [1, 1, 0x40, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 2, 1, 0x75, 0, 0, 1, 0x76, 0, 0]
      + [2, 0, 1, 0x61, 1, 0x32, 2, 1, 0x62]
    let expected: [Etcdserverpb_RequestOp] = [
      .put(Data("/t/commit".utf8), Data(record)), .put("/t/requests/1", "4001"),
      .put("/t/data/a", "\u{1}\u{2}\0\0\0xy"), .delete(Data("/t/data/b".utf8)),
    ]
    #expect(request.success == expected)
    #expect(EtcdLayout.transaction(record: Data(record)).provenance == author)
    #expect(
      EtcdFormat(clusterID: 255, origin: .created).value == Data("taffrail 1 ff created".utf8))
    #expect(UnreadableValue(value: EtcdLayout.decode(Data("{\"a\":1}".utf8)).value) != nil)
  }

  @Test func theCacheRejectsASkippedCommit() throws {
    func commit(_ count: Int64, at revision: Int64) -> Etcdserverpb_Event {
      var event = Etcdserverpb_Event()
      (event.kv.key, event.kv.version, event.kv.modRevision) = (layout.commit, count, revision)
      return event
    }
    var cache = EtcdCache(.init(readRevision: 1), requests: [], layout: layout)
    var events: [Event] = []
    try cache.apply([commit(1, at: 5), commit(2, at: 9), commit(2, at: 9)], into: &events)
    #expect(throws: EtcdCache.Interruption.gap) {
      try cache.apply([commit(4, at: 12)], into: &events)
    }
    #expect(cache.state.revision == 9)
  }

  @Test func theIndexKeepsWhatRemainsReadableAfterCompaction() {
    let base = Entry(key: Key("a"), value: [], createRevision: 1, modRevision: 2)
    var index = HistoryIndex(state: [base], at: 3)
    let writes: [Transaction] = [
      .init(["a": "1", "b": "22"]), .init(["b": nil, "c": nil]), .init(["b": "3"]),
      .init(["a": nil]),
    ]
    let commits = writes.enumerated().map { number, transaction in
      var pair = KeyValue()
      (pair.modRevision, pair.value) = (Int64(number + 4), EtcdLayout.record(of: transaction))
      return EtcdHistory.Commit(pair)
    }
    index.add(commits, through: 7)
    func lines(of key: String? = nil) -> [String] {
      var lines: [String] = []
      index.forEach(in: 0...9, of: key.map { Key($0) }, newestFirst: key != nil) {
        lines.append(
          "\($0.revision) \($0.kind) \($0.key) \($0.previousRevision) \($0.createRevision)")
        return true
      }
      return lines
    }
    #expect(lines(of: "b") == ["6 put b 0 6", "5 delete b 4 4", "4 put b 0 4"])
    index.compact(to: 5)
    #expect(lines() == ["4 put a 2 1", "6 put b 0 6", "7 delete a 4 1"])
  }

  @Test(
    arguments: [
      (["10.0.0.1:2379"], nil, "not an etcd URL"), (["http://a:1/x"], nil, "not an etcd URL"),
      (["http://a", "https://b"], nil, "plain HTTP"), (["http://a"], "/ca", "plain HTTP"),
      (["https://[::1]:2379"], "/missing", "cannot read /missing"),
    ] as [([String], String?, String)])
  func rejectsBadConfigurations(servers: [String], caFile: String?, message: String) async {
    let error = await failure {
      _ = try EtcdConfiguration(servers: servers, caFile: caFile, prefix: "/")
    }
    #expect(error.contains(message), "\(error)")
  }
}
