import EtcdStore
import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// Servers that ship to a real S3 server, and the commands that read from it.
@Suite(.needsRunner, .needsS3Server) struct ContinuousBackupTests {
  private static let url: String = "s3://backups/production"

  /// Returns a cluster.conf that ships to `s3`, and the flags that read its backups.
  private func makeHome(ids: [Int], _ s3: S3Server, extra: String = "") throws -> (
    ServerHome, [String]
  ) {
    let home = try ServerHome(ids: ids)
    let (passphrase, resaved) = (home.folder.path + "/passphrase", home.folder.path + "/resaved")
    try "sesame\n".write(toFile: passphrase, atomically: true, encoding: .utf8)
    try Data([0xEF, 0xBB, 0xBF] + "sesame\r\n\r\n".utf8).write(to: URL(fileURLWithPath: resaved))
    let settings = """
      controllers: none
      backups:
        passphraseFile: \(passphrase)
        s3: {url: '\(Self.url)', endpoint: '\(s3.endpoint)', credentialsFile: \(s3.credentialsFile)}
      \(extra)
      """
    try (String(contentsOfFile: home.configuration, encoding: .utf8) + settings)
      .write(toFile: home.configuration, atomically: true, encoding: .utf8)
    let flags = [
      "--s3-endpoint", s3.endpoint, "--s3-credentials-file", s3.credentialsFile,
      "--passphrase-file", resaved,
    ]
    return (home, flags)
  }

  /// Waits until a server has shipped every acknowledged write, and returns its ID.
  @discardableResult
  private func shipped(_ home: ServerHome, by ids: [Int]) async throws -> Int {
    let list = try await home.client(ids[0]).get("/api/v1/namespaces").json
    let revision = try #require(
      list.at("metadata", "resourceVersion")?.stringValue.flatMap { Int64($0) })
    var (shipper, reports) = (0, [Int: String]())
    try await eventually("revision \(revision) is shipped: \(reports)") {
      for id in ids {
        let report = try await home.client(id).get("/taffrail/status").json["continuousBackup"]
        reports[id] = report?.text
        if report?["revision"]?.intValue ?? 0 >= revision { shipper = id }
      }
      return shipper != 0
    }
    return shipper
  }

  @Test func aClusterSurvivesAnOutageAndTheLossOfAllServers() async throws {
    let s3 = try await S3Server()
    let (home, flags) = try makeHome(ids: [1, 2, 3], s3)
    let servers = try (1...3).map(home.start)
    defer { for server in servers { server.signal(SIGKILL) } }
    for id in 1...3 {
      try await servers[id - 1].printed("serving")
      try await home.client(id).untilReady(servers[id - 1])
    }
    var written = Acknowledged()
    let leader = try await shipped(home, by: [1, 2, 3])
    try await home.run("cluster", "status")
      .expect("continuous backup: \(Self.url), stream ", "through revision", status: 0)

    // The Secret's first key is destroyed before any of its versions is shipped.
    try await s3.stop()
    let secret = RandomSecret("a")
    try await secret.write(to: home.client(1))
    try await written.write(5, to: home.client(2))
    try await home.run("secrets", "rotate", "--destroy-old").expect(status: 0)
    try await servers[leader - 1].printed("continuous backup failed")
    try await home.run("cluster", "status").expect("continuous backup failed: cannot", status: 0)
    let metrics = try await home.client(leader).get("/metrics").body
    #expect(metrics.contains("\ntaffrail_backup_s3_failing 1\n"))

    try await servers[leader - 1].stop(SIGKILL)
    try await s3.start()
    let rest = (1...3).filter { $0 != leader }
    try await eventually("a new leader accepts writes") {
      try await written.write(to: home.client(rest[0])).status == 201
    }
    try await shipped(home, by: rest)
    for id in rest { try await servers[id - 1].stop(SIGKILL) }
    let accessKey = try String(contentsOfFile: s3.credentialsFile, encoding: .utf8)
      .suffix(41).prefix(40)
    #expect(!servers.contains { $0.output.contains(accessKey) })
    #expect(TemporaryDirectory.files(in: home.home, containing: [String(accessKey)]) == [])
    let plaintext = Array(written.values.keys) + ["PRIVATE KEY", "configmaps/"]
    #expect(TemporaryDirectory.files(in: s3.folder.path, containing: plaintext) == [])
    #expect(TemporaryDirectory.files(in: home.home, containing: plaintext) != [])
    #expect(TemporaryDirectory.files(in: s3.folder.path, containing: ["TAFFOBJ"]) != [])

    let (host, ports) = (home.folder.path + "/host", try FreePorts.find(3))
    let environment = ["TAFFRAIL_HOME": host]
    let restore =
      ["init", "--restore", Self.url, "--no-node", "--no-start", "--address", "127.0.0.1"]
      + zip(["--api-port", "--peer-port", "--proxy-port"], ports).flatMap { [$0, String($1)] }
    try await runTaffrail(restore + flags.dropLast(2), environment: environment)
      .expect("pass --passphrase-file", status: 64)
    try await runTaffrail(restore + flags, environment: environment)
      .expect("Restored revision", status: 0)
    let restored = try ServerProcess(["run"], environment: environment)
    // The credential is from before the loss.
    let client = APIClient(port: ports[0], credential: home.credential("admin"))
    do {
      try await client.untilReady(restored)
      try await written.expectAll(from: client)
      try await secret.expectServed(by: client)
    } catch { Issue.record(error) }
    try await restored.stop()
    try await s3.stop()
  }

  @Test(.needsEtcd) func aClusterOnEtcdShipsAndItsSuccessorSharesThePrefix() async throws {
    let s3 = try await S3Server()
    var written = Acknowledged()
    try await EtcdCluster.withMember { url in
      let (home, _) = try makeHome(ids: [1], s3, extra: "etcd: {servers: ['\(url)']}\n")
      try await home.whileRunning { client in
        try await shipped(home, by: [1])
        try await written.write(3, to: client)
        try await shipped(home, by: [1])
      }
    }
    // The endpoint and the credentials come from cluster.conf.
    let (next, flags) = try makeHome(ids: [1], s3)
    try await next.run("cluster", "restore", "--from", Self.url, flags[4], flags[5])
      .expect("restored revision", status: 0)
    try await next.whileRunning { client in
      try await written.expectAll(from: client)
      try await shipped(next, by: [1])
    }
    try await runTaffrail(["backup", "verify", Self.url] + flags)
      .expect("good: revision 1", status: 0)
    try await s3.stop()
  }

  @Test func aFirstAttemptDoesNotHideTheOriginalStream() async throws {
    let s3 = try await S3Server()
    let (home, flags) = try makeHome(ids: [1], s3)
    var written = Acknowledged()
    var early = ""
    try await home.whileRunning { client in
      try await shipped(home, by: [1])
      early =
        try await written.write(to: client).json.at("metadata", "resourceVersion")?
        .stringValue ?? ""
      try await home.run("backup", home.folder.path + "/early.backup").expect(status: 0)
      try await written.write(2, to: client)
      try await shipped(home, by: [1])
    }
    try await home.run("cluster", "restore", "--from", home.folder.path + "/early.backup")
      .expect(Self.url, "more revisions", "Nothing was changed", status: 1)
    try await withHosts { folder, running in
      let (first, second) = (
        try LoopbackHost("one", 111, in: folder), try LoopbackHost("two", 112, in: folder)
      )
      let restore = ["init", "--restore", Self.url] + flags
      let shipping = [
        "s3.url=\(Self.url)", "s3.endpoint=\(s3.endpoint)",
        "s3.credentialsFile=\(s3.credentialsFile)", "passphraseFile=\(flags[5])",
      ].flatMap { ["--set", "backups.\($0)"] }
      try await first.taffrail(restore + shipping + ["--at", early] + first.options)
        .expect("Restored revision \(early)", status: 0)
      running.append(try first.start())
      try await eventually("a second stream begins") {
        try await first.taffrail(["backup", "list"]).output.ranges(of: ", revisions ").count == 2
      }
      try await running[0].stop()
      try await second.taffrail(restore + second.options)
        .expect("more revisions", "--s3-stream", "Nothing was changed", status: 1)
    }
    try await s3.stop()
  }

  @Test func aGrowingStreamShowsALiveCluster() async throws {
    let s3 = try await S3Server()
    let (home, flags) = try makeHome(ids: [1], s3)
    let host = try LoopbackHost("one", 117, in: home.folder)
    try await home.whileRunning { client in
      try await shipped(home, by: [1])
      let restore = try host.start(["init", "--restore", Self.url] + flags + host.options)
      var written = Acknowledged()
      try await eventually("the restore ends") {
        try await written.write(1, to: client)
        return !restore.isRunning
      }
      try await restore.ended().expect("its stream in the bucket grows")
    }
    #expect(host.isAbsent)
    try await s3.stop()
  }

  @Test func aBucketRequiresAPassphrase() async throws {
    let folder = try TemporaryDirectory()
    try await runTaffrail(
      ["init", "--no-node", "--no-start", "--set", "backups.s3.url=\(Self.url)"],
      environment: ["TAFFRAIL_HOME": folder.path + "/host"]
    ).expect("requires backups.passphraseFile", status: 64)
    #expect(!FileManager.default.fileExists(atPath: folder.path + "/host"))
  }
}
