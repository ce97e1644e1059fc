import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// The backup commands.
@Suite(.needsRunner) struct BackupCommandTests {
  private let release: ReleaseFixture = .streams

  @Test func aServerThatHasJustJoinedBacksUpEveryAcknowledgedWrite() async throws {
    try await withHosts { folder, running in
      let (one, two) = (
        try LoopbackHost("one", 151, in: folder), try LoopbackHost("two", 152, in: folder)
      )
      try await one.initialize()
      running.append(try one.start())
      try await two.join(one.url, try await one.token("--server"), "--server").expect(status: 0)
      var written = Acknowledged()
      let created = try await written.write(to: one.client())
      let revision = created.json.at("metadata", "resourceVersion")?.stringValue
      let file = folder.path + "/early.backup"
      let backup = try two.start(["backup", file])
      running.append(try two.start())
      let end = try await backup.ended()
      let stored = end.output.firstMatch(of: /full state at revision (\d+)/).flatMap { Int($0.1) }
      #expect(end.status == 0 && stored ?? 0 >= revision.flatMap { Int($0) } ?? .max, "\(end)")
      try await two.taffrail(["backup", "verify", file]).expect("good", status: 0)
    }
  }

  @Test(arguments: [
    ["backup", "restore"], ["backup", "ls"], ["backup", "verfy"], ["backup", "lsit"],
    ["images", "pull"], ["images", "laod"],
  ])
  func aWordThatReadsAsASubcommandIsNoPath(words: [String]) async throws {
    try await runTaffrail(words).expect("is not a subcommand", "./\(words[1])", status: 64)
  }

  @Test func listShowsTheBackupsOfADirectory() async throws {
    try await runTaffrail(["backup", "list", release.path("")])
      .expect("full.backup  2026-", ", full", status: 0)
    try await runTaffrail(["backup", "list", release.path("missing")])
      .expect("not a readable directory", status: 1)
    let empty = try TemporaryDirectory()
    defer { withExtendedLifetime(empty) {} }
    try await ServerProcess(
      ["backup", "list"], environment: ["TAFFRAIL_HOME": empty.path],
      launcher: ["env", "-C", empty.path]
    ).ended().expect("this machine has no cluster; pass a directory", status: 1)
  }

  @Test func verifySaysGoodOnlyAfterTheChecksOfARestore() async throws {
    let verify = ["backup", "verify", release.path("full.backup")]
    let sealed = try await runTaffrail(verify)
    sealed.expect("intact: revision", status: 0)
    #expect(!sealed.output.contains("good"))
    let revision = try release.rows("revision-of-v1")[0][0]
    try await runTaffrail(verify + release.passphrase + ["--at", revision])
      .expect("good: revision \(revision), ", status: 0)
    let late = try await runTaffrail(verify + release.passphrase + ["--at", "999999"])
    late.expect("is not in the source", status: 1)
    #expect(!late.output.contains("good"))
  }

  @Test func aTrialOfAClusterConfNeedsIsolation() async throws {
    let home = try ServerHome(ids: [1])
    let trial =
      ["cluster", "restore", "--trial", "--from", release.path("full.backup")] + release.passphrase
      + ["--config", home.configuration]
    try await runTaffrail(trial, environment: home.environment)
      .expect("controllers: none", "nothing was restored", status: 1)
    try (String(contentsOfFile: home.configuration, encoding: .utf8) + "controllers: none\n")
      .write(toFile: home.configuration, atomically: true, encoding: .utf8)
    try await runTaffrail(trial, environment: home.environment).expect(status: 0)
    #expect(!FileManager.default.fileExists(atPath: home.home + "/pki/ca.key"))
    try await home.whileRunning { try await release.expectObjects(get: $0.get) }
  }
}
