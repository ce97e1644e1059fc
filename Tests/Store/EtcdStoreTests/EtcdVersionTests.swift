import ClusterConfiguration
import Foundation
import Keyspace
import TestSupport
import Testing

@testable import EtcdStore

/// The behaviour in which versions of etcd differ. Each test holds on all of them.
@Suite(.enabled(if: EtcdCluster.isInstalled, "needs etcd; run apt-get install etcd-server"))
struct EtcdVersionTests {
  @Test func aResumedWatchLosesNoDeleteAtTheCompactionRevision() async throws {
    try await EtcdCluster.with(members: 1) { etcd in
      let writer = try await etcd.store()
      try await writer.write(.init(["binding": "admin"]))
      let prefix = EtcdPrefix(try etcd.configuration())
      let stale = try await EtcdStore.load(prefix, format: writer.format)
      let deletion = try await writer.write(.init(["binding": nil]))
      try await prefix.client.compact(to: deletion)
      // etcd removes the tombstone in the background, and reports no progress.
      try await Task.sleep(for: .milliseconds(500))
      let store = EtcdStore(
        prefix, format: writer.format, cache: stale, options: .init(memberID: 2, retention: nil),
        logger: quiet)
      #expect(try await patiently { try await store.barrier() } == deletion)
      #expect(store.current()["binding"] == nil)
      for store in [store, writer] { await store.shutdown() }
    }
  }

  @Test(arguments: [("present", true), ("absent", false)])
  func aRecordedDeleteWithoutItsEventIsAGap(key: String, isGap: Bool) {
    let layout = EtcdLayout(prefix: "/t/")
    let entry = Entry(key: Key("present"), value: [], createRevision: 1, modRevision: 1)
    var cache = EtcdCache(.init(entries: [entry], readRevision: 1), requests: [], layout: layout)
    var transaction = Transaction([:])
    transaction.mutations = [.delete(key: Key(key))]
    var commit = Etcdserverpb_Event()
    (commit.kv.key, commit.kv.version, commit.kv.modRevision) = (layout.commit, 1, 2)
    commit.kv.value = EtcdLayout.record(of: transaction)
    var events: [Event] = []
    let isApplied = (try? cache.apply([commit], into: &events)) != nil
    #expect(isApplied != isGap && cache.commitRevision == (isGap ? 0 : 2))
  }

  @Test(.enabled(if: EtcdCluster.program("curl") != nil, "needs curl"))
  func aUserOfOnePrefixReadsHistoryAndLearnsWhatItLacks() async throws {
    let directory = temporaryPath()
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let keys = try StandalonePKI.ensure(directory: directory, hosts: ["127.0.0.1"])
    let arguments = [
      "--cert-file", keys.api.certificate, "--key-file", keys.api.key, "--client-cert-auth",
      "--trusted-ca-file", keys.authority,
    ]
    try await EtcdCluster.with(members: 1, arguments) { etcd in
      let configuration = try EtcdConfiguration(
        servers: etcd.urls, caFile: keys.authority, certificateFile: keys.admin.certificate,
        keyFile: keys.admin.key, prefix: "/test")
      let client = EtcdClient(configuration)
      defer { client.close() }
      let version = try await patiently { try await client.status().version }
      try await restrict("kubernetes-admin", to: "/test/", with: keys, at: etcd.urls[0])
      var retention = EtcdRetention(milliseconds: 3_600_000, bytes: .max)
      retention.interval = .milliseconds(20)
      let store = try await patiently {
        try await EtcdStore.start(
          configuration, options: .init(memberID: 1, retention: retention), logger: quiet)
      }
      let first = try await store.write(.init(["a": "1"], time: 1_000))
      try await store.write(.init(["a": "2"], time: 2_000))
      let indexer = HistoryIndexer(store: store)
      let revisions = try await patiently { try await indexer.update() }
      #expect(try await indexer.revision(atMilliseconds: 1_500, in: revisions) == first)

      let isRestricted = await failure { _ = try await client.status() }.contains("root role")
      let numbers = version.split(separator: ".").compactMap { Int($0) }
      #expect(isRestricted || numbers.lexicographicallyPrecedes([3, 5, 30]) || numbers[1] > 5)
      try await eventually {
        isRestricted
          ? store.missingPrivileges == [.status, .compact] : store.status.version == version
      }
      await store.shutdown()
    }
  }

  /// Enables authentication through etcd's gRPC API. `user` may read and write only `prefix`.
  private func restrict(_ user: String, to prefix: String, with keys: StandalonePKI, at url: String)
    async throws
  {
    func field(_ number: UInt8, _ bytes: some Collection<UInt8>) -> [UInt8] {
      [number << 3 | 2, UInt8(bytes.count)] + bytes
    }
    let readWrite: [UInt8] = [8, 2]
    let permission = readWrite + field(2, prefix.utf8) + field(3, Data(prefix.utf8).prefixEnd)
    let withoutPassword = field(3, [8, 1])
    var calls = [("root", "root"), (user, "scoped")].flatMap { user, role in
      [
        ("UserAdd", field(1, user.utf8) + withoutPassword), ("RoleAdd", field(1, role.utf8)),
        ("UserGrantRole", field(1, user.utf8) + field(2, role.utf8)),
      ]
    }
    calls += [
      ("RoleGrantPermission", field(1, "scoped".utf8) + field(2, permission)), ("AuthEnable", []),
    ]
    for (method, message) in calls {
      let (request, headers) = (keys.authority + ".request", keys.authority + ".headers")
      try Data([0, 0, 0, 0, UInt8(message.count)] + message).write(to: URL(filePath: request))
      let curl = try Process.run(
        URL(filePath: #require(EtcdCluster.program("curl"))),
        arguments: [
          "-sS", "-o", "/dev/null", "--http2", "--noproxy", "*", "--cacert", keys.authority,
          "--cert",
          keys.admin.certificate, "--key", keys.admin.key, "-H", "content-type: application/grpc",
          "--data-binary", "@\(request)", "-D", headers, "\(url)/etcdserverpb.Auth/\(method)",
        ])
      curl.waitUntilExit()
      let text = try String(contentsOfFile: headers, encoding: .utf8)
      try #require(text.contains("grpc-status: 0"), "\(method): \(text)")
    }
  }
}
