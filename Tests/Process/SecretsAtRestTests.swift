import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct SecretsAtRestTests {
  private func keyFile(_ directory: String) throws -> String {
    try String(contentsOfFile: directory + "/secret-keys", encoding: .utf8)
  }

  @Test func aClusterEncryptsRotatesAndSharesItsKeys() async throws {
    let cluster = try await RunningCluster.start()
    defer { for process in cluster.processes { process.signal(SIGKILL) } }
    let home = cluster.home
    let (first, second) = (RandomSecret("a"), RandomSecret("a"))
    let firstRevision = try await first.write(to: home.client(2))
    try await second.write(to: home.client(3), replacing: true)
    for id in 1...3 { try await second.expectServed(by: home.client(id)) }
    let history = "\(RandomSecret.collection)?resourceVersionMatch=Exact&resourceVersion="
    #expect(try await home.client(1).get(history + firstRevision).body.contains(first.base64))
    let firstKeys = try keyFile(home.serverFolder(1))

    // No key is activated or destroyed while a member cannot receive it.
    try await cluster.processes[2].stop()
    try await home.run("secrets", "rotate", "--destroy-old", "--wait", "3")
      .expect("server 3 has not received the new key")
    let meanwhile = RandomSecret("b")
    try await meanwhile.write(to: home.client(1))
    #expect(try keyFile(home.serverFolder(1)).contains(firstKeys))

    // A wiped member gets the keys from its peers before it serves.
    try FileManager.default.removeItem(atPath: home.serverFolder(3))
    _ = try await cluster.restart(3)
    try await meanwhile.expectServed(by: home.client(3))

    async let rotation = home.run("secrets", "rotate", "--destroy-old")
    let racing = (0..<12).map { RandomSecret("racing-\($0)") }
    for (index, secret) in racing.enumerated() {
      try await secret.write(to: home.client(index % 3 + 1))
    }
    try await rotation.expect("destroyed the old keys", status: 0)
    for secret in racing + [second, meanwhile] { try await secret.expectServed(by: home.client(3)) }
    for id in 1...3 {
      let keys = try keyFile(home.serverFolder(id))
      #expect(keys.split(separator: "\n").count == 1 && keys != firstKeys)
      try await home.client(id).get(history + firstRevision).expectStatus(410, "Expired")
    }
    let watch = try await home.client(1).get(
      "\(RandomSecret.collection)?watch=1&timeoutSeconds=20&resourceVersion=\(firstRevision)")
    #expect(watch.body.contains(#""code":410"#), "\(watch)")
    try await home.run("log", "show", firstRevision, "--show-secrets")
      .expect("unreadable", "was destroyed", status: 0)

    try await cluster.stop()
    let traces = ([first, second, meanwhile] + racing.prefix(1)).flatMap(\.traces)
    #expect(TemporaryDirectory.files(in: home.home, containing: traces) == [])
    let oldKey = try #require(firstKeys.split(whereSeparator: \.isWhitespace).last)
    #expect(TemporaryDirectory.files(in: home.home, containing: [String(oldKey)]) == [])
  }

  @Test func logCommandsRedactUnlessAskedToShowSecrets() async throws {
    let folder = try TemporaryDirectory()
    let server = try await Standalone.start(folder.path)
    defer { server.process.signal(SIGKILL) }
    let (first, second) = (RandomSecret("a"), RandomSecret("a"))
    let created = try await first.write(to: server.client)
    let updated = try await second.write(to: server.client, replacing: true)
    let deletion = try await server.client.request("DELETE", RandomSecret.collection + "/a")
    #expect(deletion.status == 200)
    try await server.process.stop()
    let traces = first.traces + second.traces
    #expect(TemporaryDirectory.files(in: folder.path, containing: traces) == [])
    let attributes = try FileManager.default.attributesOfItem(atPath: server.store + "/secret-keys")
    #expect(attributes[.posixPermissions] as? Int == 0o600)

    let commands = [
      "list --kind Secret", "list --kind Secret -o json", "show \(updated) -o wide",
      "show \(updated) -o json", "why secrets/default/a --at \(updated)",
      "at \(created) get secrets -o yaml", "at \(updated) get secret/a -o json",
    ]
    for command in commands {
      let arguments = "log \(command)".split(separator: " ").map(String.init)
      let redacted = try await runTaffrail(arguments + ["--data", server.store])
      redacted.expect("(redacted)", status: 0)
      #expect(!traces.contains { redacted.output.contains($0) }, "\(redacted)")
      let shown = try await runTaffrail(arguments + ["--data", server.store, "--show-secrets"])
      #expect(traces.contains { shown.output.contains($0) }, "\(shown)")
    }
    withExtendedLifetime(folder) {}
  }

  @Test func aServerWithoutItsKeySaysSoAndInventsNone() async throws {
    let folder = try TemporaryDirectory()
    let before = try await Standalone.start(folder.path)
    defer { before.process.signal(SIGKILL) }
    try await RandomSecret("a").write(to: before.client)
    try await before.process.stop()
    try FileManager.default.removeItem(atPath: before.store + "/secret-keys")

    let server = try await Standalone.start(folder.path)
    defer { server.process.signal(SIGKILL) }
    try await server.process.printed("lacks the Secret encryption keys")
    for path in ["", "?limit=5", "/a", "?labelSelector=x", "?fieldSelector=metadata.name%3Da"] {
      try await server.client.get(RandomSecret.collection + path)
        .expectStatus(503, "ServiceUnavailable", "is missing from this server's secret-keys file")
    }
    let watch = try await server.client.get(RandomSecret.collection + "?watch=1&timeoutSeconds=20")
    #expect(watch.body.contains(#""code":503"#), "\(watch)")
    #expect(!FileManager.default.fileExists(atPath: server.store + "/secret-keys"))
    let status = try await server.client.get("/taffrail/status")
    #expect(status.json["missingSecretKeys"]?.arrayValue?.count == 1)
    try await runTaffrail(["backup", "--data", server.store, folder.path + "/backups/"])
      .expect("secrets/default/a needs the encryption key")

    let rotate = ["secrets", "rotate", "--data", folder.path, "--destroy-old"]
    try await runTaffrail(rotate).expect("--delete-unreadable")
    try await runTaffrail(rotate + ["--delete-unreadable"]).expect("deleted 1 Secrets", status: 0)
    try await RandomSecret("a").write(to: server.client)
    try await server.process.stop()
    withExtendedLifetime(folder) {}
  }

  @Test func backupsAndDataDirectoriesRestoreOnAnEmptyMachine() async throws {
    let source = try ServerHome(ids: [1])
    let (first, second) = (RandomSecret("a"), RandomSecret("a"))
    let (full, incremental) = (source.folder.path + "/full", source.folder.path + "/incremental")
    let (passphrase, wrong) = (source.folder.path + "/passphrase", source.folder.path + "/wrong")
    // Not text, so that it costs one run of scrypt rather than one for each saved form.
    try Data([0x80]).write(to: URL(fileURLWithPath: wrong))
    try "correct horse\n".write(toFile: passphrase, atomically: true, encoding: .utf8)
    var firstRevision = ""
    try await source.whileRunning { client in
      firstRevision = try await first.write(to: client)
      // A token waits for the service account key, which is generated in the background.
      _ = try await client.get("/openid/v1/jwks")
      try await source.run("backup", full).expect("unsealed", status: 0)
      try await second.write(to: client, replacing: true)
      try await source.run("secrets", "rotate", "--destroy-old").expect(status: 0)
      try await source.run("backup", incremental, "--since", full, "--passphrase-file", passphrase)
        .expect(status: 0)
    }
    let activeKey = try keyFile(source.serverFolder(1))
    #expect(
      TemporaryDirectory.files(
        in: source.folder.path, containing: [String(activeKey.suffix(40).dropLast())])
        == ["home/server-1/secret-keys"])

    // The key of the first version was destroyed: only the full backup still has it.
    let rebuilt = try ServerHome(ids: [1])
    try await rebuilt.run("cluster", "restore", "--from", incremental).expect("--passphrase-file")
    try await rebuilt.run("cluster", "restore", "--from", incremental, "--passphrase-file", wrong)
      .expect("wrong passphrase")
    #expect(!FileManager.default.fileExists(atPath: rebuilt.home))
    try await rebuilt.run(
      "cluster", "restore", "--from", incremental, "--passphrase-file", passphrase, "--at",
      firstRevision
    ).expect(status: 0)
    try await rebuilt.whileRunning { client in
      try await first.expectServed(by: client)
      try await RandomSecret("new").write(to: client)
    }
    for name in ["ca.key", "ca.crt", "peer-ca.key", "front-proxy-ca.key", "service-account.key"] {
      #expect(
        FileManager.default.contentsEqual(
          atPath: "\(source.home)/pki/\(name)", andPath: "\(rebuilt.home)/pki/\(name)"), "\(name)")
    }

    let truncated = source.folder.path + "/truncated"
    try Data(contentsOf: URL(fileURLWithPath: full)).dropLast(100)
      .write(to: URL(fileURLWithPath: truncated))
    try await runTaffrail(["backup", "verify", truncated]).expect("is incomplete")

    let other = try ServerHome(ids: [1])
    let copy = other.folder.path + "/copy"
    try FileManager.default.moveItem(atPath: source.serverFolder(1), toPath: copy)
    try await other.run("cluster", "restore", "--from", copy, "--at", firstRevision)
      .expect("secrets/default/a needs the encryption key", "Nothing was changed")
    #expect(!FileManager.default.fileExists(atPath: other.home))
    try await other.run("cluster", "restore", "--from", copy).expect(status: 0)
    try await other.whileRunning { try await second.expectServed(by: $0) }
  }
}
