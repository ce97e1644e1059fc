import ClusterConfiguration
import EventLog
import EventStore
import Foundation
import Keyspace
import Synchronization
import TestSupport
import Testing

@testable import EtcdStore

/// The behaviour that is specific to etcd, against real etcd processes.
@Suite(.enabled(if: EtcdCluster.isInstalled, "needs etcd; run apt-get install etcd-server"))
struct EtcdStoreTests {
  private func compact(_ etcd: EtcdCluster, to revision: Revision) async throws {
    let client = EtcdClient(try etcd.configuration())
    defer { client.close() }
    try await client.compact(to: revision)
  }

  @Test func rejectsForeignPrefixesAndRequestsBeyondTheLimits() async throws {
    try await EtcdCluster.with(members: 1) { etcd in
      // No store may run while etcd's revision is compared, because it registers in the background.
      for prefix in ["/test", "/mixed"] { try await etcd.store(prefix).shutdown() }
      let revision = try await etcd.send(
        .put("/registry/pods/default/web"), .put("/other/format", "json"), .put("/mixed/pods/a"),
        .put("/newer/format", "taffrail 2 new"))
      for (prefix, message) in [
        ("/registry", "another program's data, such as the key \"/registry/pods/default/web\""),
        ("/other", "another program's"), ("/", "another program's"), ("/mixed", "/mixed/pods/a"),
        ("/newer", "layout version 2"), ("/test/data/x", "inside the cluster at /test/"),
      ] {
        await expectFailure(message) { _ = try await etcd.store(prefix) }
        let cluster = StoredCluster(try etcd.configuration(prefix))
        await expectFailure(message) { _ = try await cluster.checkRestore(of: [], beyond: 0) }
      }
      #expect(try await etcd.send() == revision)
      let store = try await etcd.store()
      func puts(_ count: Int, bytes: Int) -> Transaction {
        var transaction = Transaction([:])
        transaction.mutations = (0..<count).map {
          .put(key: Key("k\($0)"), value: Array(repeating: 1, count: bytes), revisionOffset: nil)
        }
        return transaction
      }
      for (transaction, flag) in [
        (puts(127, bytes: 1), "--max-txn-ops"), (puts(1, bytes: 1_600_000), "--max-request-bytes"),
        (puts(1, bytes: 3_000_000), "--max-request-bytes"),
      ] {
        let error = await failure { try await store.write(transaction) }
        #expect(error.hasPrefix("invalid") && error.contains(flag), "\(error)")
      }
      #expect(try await StoredCluster(etcd.configuration()).state().entries.isEmpty)
      // More keys than a page holds.
      for round in 0..<17 {
        var transaction = puts(126, bytes: 1)
        transaction.mutations = transaction.mutations.map {
          .put(key: Key("\(round)/\($0.key)"), value: [], revisionOffset: nil)
        }
        try await store.write(transaction)
      }
      try await store.write(puts(1, bytes: 1_500_000))
      let state = try await StoredCluster(etcd.configuration()).state()
      #expect(
        state.entries.count == 2_143 && state.entries == store.current().entries(prefix: Key("")))
      await store.shutdown()
    }
  }

  @Test func survivesTheLossOfMembersAndOfTheLeader() async throws {
    try await EtcdCluster.with(members: 3) { etcd in
      let store = try await etcd.store()
      let watch = try Recorder(store, "", after: 0)
      func used() throws -> Int { try #require(etcd.urls.firstIndex(of: store.status.endpoint)) }
      // The paused member receives the first attempt, and proposes it when it continues.
      let paused = try used()
      etcd.signal(paused, SIGSTOP)
      var revisions = [try await store.write(.init(["a": "1"]))]
      etcd.signal(paused, SIGCONT)
      let killed = try used()
      etcd.kill(killed)
      revisions.append(try await store.write(.init(["a": "2"])))
      etcd.kill((killed + 1) % 3)
      let pending = Transaction(["a": "3"], id: 3)
      async let read = failure { _ = try await store.barrier() }
      await expectFailure("unavailable") { _ = try await store.commit(pending) }
      #expect(await read.hasPrefix("unavailable"))
      try etcd.restart(killed)
      revisions.append(try await store.write(pending))
      #expect(try await watch.events(upTo: revisions[2]).map(\.revision) == revisions)
      await store.shutdown()
    }
  }

  @Test func followsCompactionAndNoticesADeletedPrefix() async throws {
    try await EtcdCluster.with(members: 1) { etcd in
      let writer = try await etcd.store()
      let first = try await writer.write(.init(["a": "1"]))
      let fatal = Mutex<String?>(nil)
      var options = EtcdStore.Options(memberID: 2, retention: nil)
      options.onFatal = { reason in fatal.withLock { $0 = reason } }
      let store = try await etcd.store("/test", options)
      let watch = try Recorder(store, "", after: first)
      // Another program compacts past this idle prefix: the watch cannot resume, yet misses nothing.
      for _ in 0..<3 { try await etcd.send(.put("/other")) }
      try await compact(etcd, to: etcd.send())
      try await eventually {
        if !store.isReloading.load(ordering: .relaxed) { store.prefix.client.failOver() }
        try await Task.sleep(for: .milliseconds(300))
        return store.reloads.load(ordering: .relaxed) > 0
      }
      let second = try await writer.write(.init(["a": "2"]))
      #expect(try await watch.events(upTo: second).map(\.revision) == [second])
      // A progress notification that overtook a commit makes the resumed watch skip it.
      store.state.withLock { $0.progress = second + 1 }
      store.prefix.client.failOver()
      try await Task.sleep(for: .milliseconds(200))
      try await writer.write(.init(["b": "1"]))
      let last = try await writer.write(.init(["c": "1"]))
      #expect(try await patiently { try await store.barrier() } == last)
      #expect(store.current().entries(prefix: Key("")) == writer.current().entries(prefix: Key("")))
      await expectFailure("compacted") {
        _ = try await Recorder(store, "", after: 0).events(upTo: last)
      }
      let prefix = Data("/test/".utf8)
      let deleted = try await etcd.send(.delete(prefix, end: prefix.prefixEnd))
      try await eventually { fatal.withLock { $0?.contains("was deleted") == true } }
      await expectFailure("stopped") { try await writer.write(.init(["a": "3"])) }
      #expect(try await etcd.send() == deleted)
      for store in [store, writer] { await store.shutdown() }
    }
  }

  @Test(arguments: [false, true]) func compactsByRetention(bySize: Bool) async throws {
    try await EtcdCluster.with(members: 1) { etcd in
      let writer = try await etcd.store()
      let now = UInt64(Date().timeIntervalSince1970 * 1_000)
      // The timestamps are from wrong clocks. An earlier run has measured the ages.
      var age = HistoryAge(clusterID: writer.clusterID)
      var revisions: [Revision] = []
      for (index, minutes) in ([10, 10, 20, 10, 40, 0, 0] as [UInt64]).enumerated() {
        let time = index % 2 == 0 ? 2 * now : now / 2
        revisions.append(try await writer.write(.init(["a": "$"], time: time)))
        age.advance(by: 0, to: revisions[index], retention: 3_600_000)
        age.advance(by: minutes * 60_000, to: revisions[index], retention: 3_600_000)
      }
      await writer.shutdown()
      let directory = temporaryPath()
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      defer { try? FileManager.default.removeItem(atPath: directory) }
      try age.text.write(toFile: directory + "/history-age", atomically: true, encoding: .utf8)
      var retention = EtcdRetention(milliseconds: 3_600_000, bytes: bySize ? 1 : .max)
      retention.interval = .milliseconds(20)
      retention.minimumMilliseconds = 30 * 60_000
      var options = EtcdStore.Options(memberID: 1, retention: retention)
      options.directory = directory
      let store = try await etcd.store("/test", options)
      // The size limit spares recent history.
      let oldest = revisions[bySize ? 4 : 2]
      try await eventually { store.oldestWatchRevision == oldest }
      #expect(try await store.history(at: oldest)["a"] == "\(oldest)")
      await #expect(throws: StoreError.compacted(oldest: oldest)) {
        try await store.history(at: oldest - 1)
      }
      await store.shutdown()
    }
  }

  @Test func reportsTheNoSpaceAlarmOverTLS() async throws {
    let directory = temporaryPath()
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let keys = try StandalonePKI.ensure(directory: directory, hosts: ["127.0.0.1"])
    let arguments = [
      "--cert-file", keys.api.certificate, "--key-file", keys.api.key, "--client-cert-auth",
      "--trusted-ca-file", keys.authority, "--quota-backend-bytes", "2000000",
    ]
    try await EtcdCluster.with(members: 1, arguments) { etcd in
      @Sendable func start(ca: String?, _ client: Credential?) async throws -> EtcdStore {
        try await EtcdStore.start(
          EtcdConfiguration(
            servers: etcd.urls, caFile: ca, certificateFile: client?.certificate,
            keyFile: client?.key, prefix: "/test"), options: .init(memberID: 1, retention: nil),
          logger: quiet)
      }
      let store = try await patiently { try await start(ca: keys.authority, keys.admin) }
      async let anonymous = failure { _ = try await start(ca: keys.authority, nil) }
      async let untrusted = failure {
        _ = try await start(ca: keys.frontProxyAuthority, keys.admin)
      }
      var written = 0
      let error = await failure {
        while written < 1_000 {
          try await store.write(.init(["k\(written)": String(repeating: "x", count: 100_000)]))
          written += 1
        }
      }
      #expect(error.hasPrefix("noSpace") && error.contains("etcdctl alarm disarm"), "\(error)")
      await store.shutdown()
      // A server still starts and reads, and exactly the acknowledged writes exist.
      let restarted = try await start(ca: keys.authority, keys.admin)
      _ = try await restarted.barrier()
      #expect(restarted.current().count(from: Key(""), to: nil) == written)
      await restarted.shutdown()
      for error in await [anonymous, untrusted] {
        #expect(error.contains("certificates"), "\(error)")
      }
    }
  }

  @Test func restoresBeyondARevisionAndResumesAfterACrash() async throws {
    try await EtcdCluster.with(members: 1) { etcd in
      let cluster = StoredCluster(try etcd.configuration())
      func entry(_ key: String, _ value: String) -> Entry {
        Entry(key: Key(key), value: Array(value.utf8), createRevision: 5, modRevision: 400)
      }
      let entries = (0..<150).map {
        entry("pods/\($0)", #"{"metadata":{"resourceVersion":"400","uid":"\#($0)"}}"#)
      }
      let huge = entry("big", String(repeating: "x", count: 1_600_000))
      let empty = try await patiently { try await etcd.send() }
      for (entries, revision, message) in [
        (entries + [huge], 500, "cannot restore big"),
        (entries, 9_000_001, "--bump-revision 9000000"),
      ] {
        let error = await failure {
          _ = try await cluster.checkRestore(of: entries, beyond: Revision(revision))
        }
        #expect(error.contains(message), "\(error)")
      }
      // Without the check, the oversized entry interrupts the restore after some batches.
      #expect(try await etcd.send() == empty)
      _ = try? await cluster.restore(
        [entry("stale", "")] + entries + [huge], clusterID: 1, beyond: 0)
      await expectFailure("unfinished restore") { _ = try await etcd.store() }
      let first = try await cluster.restore(entries, clusterID: 2, beyond: 500)
      let store = try await etcd.store()
      let state = store.current()
      let revision = try #require(state.get(Key("pods/7"))).modRevision
      #expect(state["pods/7"] == #"{"metadata":{"resourceVersion":"\#(revision)","uid":"7"}}"#)
      #expect(
        revision > 500 && state.revision == first && state.count(from: Key(""), to: nil) == 150)
      #expect(throws: StoreError.compacted(oldest: first)) { try Recorder(store, "", after: 400) }
      await expectFailure("stop all") { _ = try await cluster.checkRestore(of: [], beyond: 0) }
      await store.shutdown()
    }
  }
}
