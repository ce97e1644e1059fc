import Foundation
import JSONDocument
import TestSupport
import Testing

/// Data and flags of a released build, from `Releases/COMMIT`.
struct ReleaseFixture: Sendable, CustomTestStringConvertible {
  static let all: [ReleaseFixture] = [ReleaseFixture(testDescription: "3205779")]
  /// The first release with hosts.
  static let hosts: ReleaseFixture = ReleaseFixture(testDescription: "bde7c59b")
  /// The value of Secret `demo/kept`, in base64.
  static let secretValue: String = "ZXhhbXBsZS12YWx1ZQ=="

  let testDescription: String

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

@Suite struct ReleaseCompatibilityTests {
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
    #expect(projectionVersion(home.serverFolder(1)) == 4)
    let revision = try release.rows("revision-of-v1")[0][0]
    let plaintext = [ReleaseFixture.secretValue, "example-value"]
    #expect(TemporaryDirectory.files(in: home.home, containing: plaintext) != [])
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
    try await launch("secrets", "rotate", "--destroy-old").ended().expect("plaintext", status: 0)
    try await release.expectObjects { try await network.get($0, as: home.client(3)) }
    for server in servers { server.signal(SIGTERM) }
    for server in servers { try await server.ended().expect(status: 0) }
    // The released build rejects this version, and so cannot serve ciphertext.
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
    try await runTaffrail(["backup", "verify", release.path("full.backup")]).expect(status: 0)
    try await home.run("cluster", "restore", "--from", release.path("full.backup"))
      .expect(status: 0)
    try await home.whileRunning { try await release.expectObjects(get: $0.get) }
  }

  /// The directory has neither spare copies nor a cluster identity in its cache.
  @Test func aHostDirectoryOpensMovesAndRecovers() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 91, in: folder)
      try FileManager.default.createDirectory(atPath: host.home, withIntermediateDirectories: true)
      let release = ReleaseFixture.hosts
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

  @Test(arguments: ReleaseFixture.all + [.hosts])
  func everySubcommandAndFlagIsAccepted(release: ReleaseFixture) async throws {
    for row in try release.rows("flags.tsv") {
      let help = try await runTaffrail(row[0].components(separatedBy: " ") + ["--help-hidden"])
      help.expect("USAGE: taffrail \(row[0])", status: 0)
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
