import EtcdStore
import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// Data and flags of a released build, from `Releases/COMMIT`.
struct ReleaseFixture: Sendable, CustomTestStringConvertible {
  static let first: ReleaseFixture = ReleaseFixture(testDescription: "3205779", projection: 4)
  /// The first release with hosts, etcd, encrypted Secrets and keys in backups.
  static let hosts: ReleaseFixture = ReleaseFixture(testDescription: "bde7c59b", projection: 5)
  /// The first release with continuous backup and recorded outputs.
  static let streams: ReleaseFixture = ReleaseFixture(testDescription: "9d723a97", projection: 5)
  /// The first release with imports, manifest records and upstream's volume paths.
  static let imports: ReleaseFixture = ReleaseFixture(testDescription: "8cf28757", projection: 5)
  /// The first release with recordings and enrollments.
  static let recordings: ReleaseFixture = ReleaseFixture(testDescription: "15e8db70", projection: 5)
  /// The first release with a state file of the alerts.
  static let incidents: ReleaseFixture = ReleaseFixture(testDescription: "d87b1f0a", projection: 5)
  static let all: [ReleaseFixture] = [first, hosts, streams, imports, recordings, incidents]
  /// The value of Secret `demo/kept`, in base64.
  static let secretValue: String = "ZXhhbXBsZS12YWx1ZQ=="

  let testDescription: String
  /// The schema version of its projections.
  let projection: UInt8

  /// The flag that opens the keys in `full.backup`, if it has any.
  var passphrase: [String] {
    FileManager.default.fileExists(atPath: path("passphrase"))
      ? ["--passphrase-file", path("passphrase")] : []
  }

  func path(_ name: String) -> String {
    URL(fileURLWithPath: #filePath).deletingLastPathComponent().path
      + "/Releases/\(testDescription)/\(name)"
  }

  func rows(_ name: String) throws -> [[String]] {
    try String(contentsOfFile: path(name), encoding: .utf8).split(separator: "\n").map {
      $0.components(separatedBy: "\t")
    }
  }

  /// Checks every object's UID and the content of the ConfigMap and the Secret.
  func expectObjects(
    listedIn list: String = "objects.tsv", get: (String) async throws -> Answer
  ) async throws {
    let groups = [
      "CustomResourceDefinition": "/apis/apiextensions.k8s.io/v1", "Deployment": "/apis/apps/v1",
      "ReplicaSet": "/apis/apps/v1", "Widget": "/apis/example.com/v1",
    ]
    for row in try rows(list) {
      let scope = row[1] == "-" ? "" : "/namespaces/\(row[1])"
      let response = try await get(
        "\(groups[row[0]] ?? "/api/v1")\(scope)/\(row[0].lowercased())s/\(row[2])")
      #expect(response.json.at("metadata", "uid") == .string(row[3]), "\(row): \(response)")
    }
    let versions = try await get("/api/v1/namespaces/demo/configmaps/versions")
    #expect(versions.json.at("data", "v") == "2")
    let secret = try await get("/api/v1/namespaces/demo/secrets/kept")
    #expect(secret.json.at("data", "word") == .string(Self.secretValue))
  }
}

@Suite(.needsRunner) struct ReleaseCompatibilityTests {
  /// Returns `user_version` from a stopped server's SQLite header.
  private func projectionVersion(_ directory: String) -> UInt8? {
    FileManager.default.contents(atPath: directory + "/projection.sqlite")?[63]
  }

  /// The membership in the data names fixed peer ports, so the servers get a private network.
  @Test(.enabled(if: PrivateNetwork.isAvailable), arguments: ReleaseFixture.all)
  func dataDirectoriesOpenAndTheirPlaintextCanBePurged(release: ReleaseFixture) async throws {
    var home = try ServerHome(ids: [1, 2, 3])
    for index in home.servers.indices { home.servers[index].peerPort = 7101 + index }
    try ServerHome.text(home.servers, endpointPort: try FreePorts.find(1)[0])
      .write(toFile: home.configuration, atomically: true, encoding: .utf8)
    try FileManager.default.createDirectory(atPath: home.home, withIntermediateDirectories: true)
    try Command.run(["tar", "-xf", release.path("home.tar.xz"), "-C", home.home]).expect(status: 0)
    #expect(projectionVersion(home.serverFolder(1)) == release.projection)
    let revision = try release.rows("revision-of-v1")[0][0]
    let plaintext = [ReleaseFixture.secretValue, "example-value"]
    let isEncrypted = release.projection >= 5
    #expect(TemporaryDirectory.files(in: home.home, containing: plaintext).isEmpty == isEncrypted)
    let logged = try await home.run("log", "at", revision, "get", "secrets", "-A", "-o", "yaml")
    logged.expect("(redacted)", status: 0)
    #expect(!plaintext.contains { logged.output.contains($0) }, "\(logged)")

    let network = try await PrivateNetwork()
    defer { network.close() }
    func launch(_ arguments: String...) throws -> ServerProcess {
      try ServerProcess(
        arguments + ["--config", home.configuration], environment: home.environment,
        launcher: network.launcher)
    }
    let servers = try (1...3).map { try launch("server", "--id", String($0)) }
    defer { for server in servers { server.signal(SIGKILL) } }
    for server in servers { try await server.printed("serving") }
    try await release.expectObjects { try await network.get($0, as: home.client(1)) }
    let past = try await network.get(
      "/api/v1/namespaces/demo/configmaps?fieldSelector=metadata.name%3Dversions"
        + "&resourceVersionMatch=Exact&resourceVersion=\(revision)", as: home.client(2))
    #expect(past.json["items"]?[0]?.at("data", "v") == "1", "\(past)")
    let rotated = try await launch("secrets", "rotate", "--destroy-old").ended()
    rotated.expect(status: 0)
    if !isEncrypted { rotated.expect("plaintext", status: 0) }
    try await release.expectObjects { try await network.get($0, as: home.client(3)) }
    for server in servers { server.signal(SIGTERM) }
    for server in servers { try await server.ended().expect(status: 0) }
    // A build without encryption rejects this version, and so cannot serve ciphertext.
    for id in 1...3 { #expect(projectionVersion(home.serverFolder(id)) == 5) }

    try await home.run("cluster", "restore", "--from", home.serverFolder(1)).expect(status: 0)
    for id in 1...3 {
      try FileManager.default.removeItem(atPath: home.serverFolder(id) + ".before-restore-1")
    }
    #expect(projectionVersion(home.serverFolder(2)) == 5)
    #expect(TemporaryDirectory.files(in: home.home, containing: plaintext) == [])
  }

  @Test(arguments: ReleaseFixture.all)
  func theBackupRestores(release: ReleaseFixture) async throws {
    let home = try ServerHome(ids: [1])
    let backup = release.path("full.backup")
    try await runTaffrail(["backup", "verify", backup] + release.passphrase).expect(status: 0)
    let restore = ["cluster", "restore", "--from", backup, "--config", home.configuration]
    if !release.passphrase.isEmpty {
      try await runTaffrail(restore, environment: home.environment).expect("passphrase", status: 1)
    }
    try await runTaffrail(restore + release.passphrase, environment: home.environment)
      .expect(status: 0)
    try await home.whileRunning { try await release.expectObjects(get: $0.get) }
  }

  @Test(
    .needsEtcd, .enabled(if: Command.exists("etcdctl"), "needs etcdctl; run tools/test"),
    arguments: [ReleaseFixture.hosts, .streams, .imports, .recordings, .incidents])
  func anEtcdSnapshotOpens(release: ReleaseFixture) async throws {
    let folder = try TemporaryDirectory()
    defer { withExtendedLifetime(folder) {} }
    try Command.run(["tar", "-xf", release.path("etcd.tar.xz"), "-C", folder.path])
      .expect(status: 0)
    // From etcd 3.6 on, only etcdutl restores a snapshot.
    try Command.run([
      Command.exists("etcdutl") ? "etcdutl" : "etcdctl", "snapshot", "restore",
      folder.path + "/etcd.snapshot", "--data-dir", folder.path + "/etcd",
    ]).expect(status: 0)
    let urls = try FreePorts.find(2).map { "http://127.0.0.1:\($0)" }
    let etcd = try ServerProcess(command: [
      try EtcdCluster.binary(), "--data-dir", folder.path + "/etcd", "--listen-client-urls",
      urls[0], "--advertise-client-urls", urls[0], "--listen-peer-urls", urls[1],
    ])
    defer { etcd.signal(SIGKILL) }
    let server = try await Standalone.start(
      folder.path + "/alone", options: ["--controllers", "none", "--etcd-servers", urls[0]])
    try await release.expectObjects(listedIn: "etcd-objects.tsv", get: server.client.get)
    try await server.process.stop().expect(status: 0)
  }

  /// The oldest directory has neither spare copies nor a cluster identity in its cache.
  @Test(arguments: [ReleaseFixture.hosts, .streams, .imports, .recordings, .incidents])
  func aHostDirectoryOpensMovesAndRecovers(release: ReleaseFixture) async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 91, in: folder)
      try FileManager.default.createDirectory(atPath: host.home, withIntermediateDirectories: true)
      try Command.run(["tar", "-xf", release.path("host.tar.xz"), "-C", host.home]).expect(
        status: 0)
      try await host.taffrail(["init"] + host.options).expect("Reconfiguring", status: 0)
      for recovers in [false, true] {
        if recovers { try await host.taffrail(["cluster", "recover", "--yes"]).expect(status: 0) }
        let process = try host.start()
        running.append(process)
        try await host.client().untilReady(process)
        try await release.expectObjects(listedIn: "host-objects.tsv", get: host.client().get)
        try await process.stop().expect(status: 0)
      }
    }
  }

  @Test(arguments: [ReleaseFixture.recordings, .incidents])
  func aRecordingOpensWithItsHistory(release: ReleaseFixture) async throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    try Command.run(["tar", "-xf", release.path("recording.tar.xz"), "-C", directory.path])
      .expect(status: 0)
    let source = ["--data", directory.path + "/recording"]
    try await runTaffrail(["log", "verify"] + source).expect(status: 0)
    try await runTaffrail(["log", "list", "configmaps/demo/versions"] + source)
      .expect("data.v 1→2", status: 0)
    try await runTaffrail(["why", "services/demo/web"] + source)
      .expect("ServiceWithoutEndpoints", "spec.selector.app web→www", status: 0)
  }

  @Test(arguments: [ReleaseFixture.incidents])
  func theAlertsKeepTheOpenIncidentOfAStateFile(release: ReleaseFixture) async throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    try Command.run(["tar", "-xf", release.path("recording.tar.xz"), "-C", directory.path])
      .expect(status: 0)
    let state = URL(fileURLWithPath: directory.path + "/incidents.json")
    let released = try Data(contentsOf: URL(fileURLWithPath: release.path("incidents.json")))
    // The padding disappears when this build saves the state.
    let padded = released + Data("   ".utf8)
    try padded.write(to: state)
    let alerts = try ServerProcess([
      "check", "-A", "--follow", "--data", directory.path + "/recording", "--state", state.path,
    ])
    defer { alerts.signal(SIGKILL) }
    try await alerts.printed("Checking")
    try await eventually { (try? Data(contentsOf: state)) != padded }
    let before = try JSONValue(parsing: Array(released))
    let after = try JSONValue(parsing: Array(try Data(contentsOf: state)))
    #expect(after["open"]?.arrayValue?.count == 1)
    for field in ["open", "cluster", "position"] { #expect(after[field] == before[field]) }
  }

  @Test(arguments: ReleaseFixture.all)
  func everySubcommandAndFlagIsAccepted(release: ReleaseFixture) async throws {
    for row in try release.rows("flags.tsv") {
      let help = try await runTaffrail(row[0].components(separatedBy: " ") + ["--help-hidden"])
      // The usage of `revert` is a fixed text, which has the short form.
      let name = row[0] == "log revert" ? "revert" : row[0]
      help.expect("USAGE: taffrail \(name)", status: 0)
      let options = help.output.split(separator: "\n").filter { $0.hasPrefix("  -") }
      let accepted = Set(
        options.flatMap { $0.prefix(60).split { " ,/".contains($0) }.prefix { $0.hasPrefix("-") } })
      for flag in row[1].split(separator: " ") {
        #expect(accepted.contains(flag), "taffrail \(row[0]) lacks \(flag)")
      }
    }
  }

  @Test(arguments: ReleaseFixture.all)
  func theConfigurationIsAccepted(release: ReleaseFixture) async throws {
    let folder = try TemporaryDirectory()
    try await runTaffrail(
      ["log", "stats", "--config", release.path("cluster.conf")],
      environment: ["TAFFRAIL_HOME": folder.path]
    ).expect("no server data directory in \(folder.path)")
  }
}
