import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// Recovers, restores, readdresses and resets hosts, and checks that their data survives.
@Suite(.needsRunner) struct HostRecoveryTests {
  private static let configMaps: String = "/api/v1/namespaces/default/configmaps"

  /// Starts three servers and a worker at consecutive addresses; `running` gets them in order.
  private func form(
    from number: Int, _ folder: TemporaryDirectory, _ running: inout [ServerProcess]
  )
    async throws -> [LoopbackHost]
  {
    let hosts = try ["one", "two", "three", "worker"].enumerated().map {
      try LoopbackHost($1, number + $0, in: folder)
    }
    try await hosts[0].initialize()
    running.append(try hosts[0].start())
    for host in hosts.dropFirst() {
      running.append(try await host.start(joining: hosts[0], asServer: host.name != "worker"))
    }
    return hosts
  }

  @Test func aSurvivorRecoversAndTheOtherHostsFollow() async throws {
    try await withHosts { folder, running in
      let hosts = try await form(from: 51, folder, &running)
      let (one, two, three, worker) = (hosts[0], hosts[1], hosts[2], hosts[3])
      var written = Acknowledged()
      try await written.write(3, to: two.client())
      let secret = RandomSecret("kept")
      try await secret.write(to: two.client())
      let list = try await two.client().get(Self.configMaps).json
      let revision = try #require(
        list.at("metadata", "resourceVersion")?.stringValue.flatMap { Int($0) })
      try await two.taffrail(["cluster", "recover", "--yes"]).expect("a quorum responds")
      try await worker.taffrail(["cluster", "recover", "--yes"]).expect("is a worker")
      try await eventually("check passes") { try await two.taffrail(["check"]).status == 0 }

      for index in [0, 2] { try await running[index].stop() }
      try await two.taffrail(["check"]).expect("No quorum", "cannot be ruled out", status: 2)
      // A leader steps down after an election timeout without a quorum.
      var status = try await two.taffrail(["cluster", "status"])
      for _ in 0..<1_000 where status.status == 0 {
        status = try await two.taffrail(["cluster", "status"])
      }
      status.expect("taffrail cluster recover")
      try await two.taffrail(["cluster", "recover"])
        .expect("newest revision is", "server 1 at", "--yes", "Nothing was changed")
      try await two.taffrail(["cluster", "recover", "--yes"])
        .expect("server-2.before-recovery-1", "two is ready", status: 0)
      try await written.write(1, to: two.client())
      try await secret.expectServed(by: two.client())
      let name = try #require(list["items"]?.arrayValue?.last?.at("metadata", "name")?.stringValue)
      try await two.taffrail(["log", "list", "-n", "default"]).expect(name, status: 0)
      try await two.taffrail(["log", "at", String(revision), "get", "configmaps", "-n", "default"])
        .expect(name, status: 0)
      // A lost server may have issued this revision.
      let watch = try await two.client().get(
        "\(Self.configMaps)?watch=1&timeoutSeconds=5&resourceVersion=\(revision + 500)")
      #expect(watch.body.contains("410"), "\(watch)")

      try await three.taffrail(["cluster", "recover", "--yes"]).expect("already recovered")
      try await running[3].printed("to its successor")
      try await worker.client(as: two).untilReady(running[3])
      try await written.expectAll(from: worker.client(as: two))
      // One after the other: together they would be a quorum of the old cluster.
      for host in [one, three] {
        let process = try host.start()
        running.append(process)
        try await process.printed("to its successor")
        try await host.client().untilReady(process)
        try await written.expectAll(from: host.client())
        try await secret.expectServed(by: host.client())
        let kept = try #require(host.entries.first { $0.hasSuffix(".before-rejoin-1") })
        #expect(
          FileManager.default.contentsEqual(
            atPath: "\(host.home)/\(kept)/pki/ca.key", andPath: host.home + "/pki/ca.key"))
      }
    }
  }

  @Test func aRestoreNeverOverrulesALiveQuorum() async throws {
    try await withHosts { folder, running in
      let hosts = try await form(from: 101, folder, &running)
      let (one, two, three, worker) = (hosts[0], hosts[1], hosts[2], hosts[3])
      let file = folder.path + "/old.backup"
      try await one.taffrail(["backup", file]).expect(status: 0)
      var written = Acknowledged()
      try await written.write(2, to: one.client())
      try await running[2].stop()
      try FileManager.default.removeItem(atPath: three.home)
      let restore = ["init", "--restore", file] + three.options
      try await three.taffrail(restore).expect("a quorum", "taffrail join", "--trial", status: 1)
      #expect(three.isAbsent)

      // The restore succeeds during an outage, after which the old servers return first.
      try await running[0].stop()
      try await three.taffrail(restore).expect("two responds", "Nothing was changed", status: 1)
      try await running[1].stop()
      try await three.taffrail(restore).expect("Restored", status: 0)
      (running[0], running[1]) = (try one.start(), try two.start())
      try await one.client().untilReady(running[0])
      running[2] = try three.start()
      for index in [0, 1, 3] { try await running[index].printed("still has a quorum") }
      try await written.expectAll(from: two.client())
      try await written.expectAll(from: worker.client(as: one))

      try await two.taffrail(["cluster", "status"])
        .expect("replica 3: a server of another cluster", status: 0)
      for (host, command, rival) in [
        (two, "status", three), (three, "status", one), (three, "check", one),
      ] {
        try await eventually("\(command) on \(host.name) names the rival") {
          try await host.taffrail([command]).output
            .contains("a rival cluster runs on \(rival.name) at \(rival.address)")
        }
      }

      // A later outage of the old cluster must not cost the writes that it has accepted since.
      try await written.write(1, to: one.client())
      try await running[1].stop()
      try await running[0].printed("has accepted writes since")
      try await running[3].printed("has had a quorum since")
      try await running[3].stop()
      running[3] = try worker.start()
      try await running[3].printed("has had a quorum since")
      running[1] = try two.start()
      try await two.client().untilReady(running[1])
      try await written.expectAll(from: two.client())
    }
  }

  @Test func aSecondRestoreOfOneFileEndsTheWatchesOfTheFirst() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 113, in: folder)
      try await host.initialize()
      running.append(try host.start())
      try await host.client().untilReady(running[0])
      let file = folder.path + "/old.backup"
      try await host.taffrail(["backup", file]).expect(status: 0)
      var revisions: [Int] = []
      for _ in 0..<2 {
        try await running[0].stop()
        try FileManager.default.removeItem(atPath: host.home)
        try await host.taffrail(["init", "--restore", file] + host.options).expect(status: 0)
        running[0] = try host.start()
        try await host.client().untilReady(running[0])
        var written = Acknowledged()
        let version = try await written.write(to: host.client()).json
          .at("metadata", "resourceVersion")
        revisions.append(try #require(version?.stringValue.flatMap { Int($0) }))
      }
      #expect(revisions[1] > revisions[0])
      let watch = try await host.client().get(
        "\(Self.configMaps)?watch=1&timeoutSeconds=5&resourceVersion=\(revisions[0])")
      #expect(watch.body.contains("410"), "\(watch)")
    }
  }

  @Test func aTrialSharesNoCredentialsWithTheRunningCluster() async throws {
    try await withHosts { folder, running in
      let (one, spare) = (
        try LoopbackHost("one", 106, in: folder), try LoopbackHost("spare", 107, in: folder)
      )
      try await one.taffrail(["init"] + one.options).expect(status: 0)
      running.append(try one.start())
      try await one.client().untilReady(running[0])
      let secret = RandomSecret("kept")
      try await secret.write(to: one.client())
      let file = folder.path + "/old.backup"
      try await one.taffrail(["backup", file]).expect(status: 0)
      let options = spare.options.filter { $0 != "--no-node" }
      try await spare.taffrail(["init", "--restore", file, "--trial"] + options)
        .expect("This is a trial", status: 0)
      running.append(try spare.start())
      try await spare.client().untilReady(running[1])
      try await secret.expectServed(by: spare.client())
      #expect(try await spare.client(as: one).get(Self.configMaps).status == 401)
      #expect(try await one.client(as: spare).get(Self.configMaps).status == 401)
      #expect(!spare.entries.contains("node"))
      let settings = try String(contentsOfFile: spare.home + "/cluster.json", encoding: .utf8)
      #expect(settings.contains(/controllers: \W*none/))

      // The rehearsal that the manual of 0.3.0 describes.
      let other = try LoopbackHost("other", 114, in: folder)
      try await other.taffrail(
        ["init", "--restore", file, "--set", "backups.s3.url="] + other.options
      ).expect("This is a trial", status: 0)
    }
  }

  @Test func aRestoreAsksBeforeItLeavesAKeptReplicaBehind() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 108, in: folder)
      try await host.initialize()
      running.append(try host.start())
      try await host.client().untilReady(running[0])
      let file = folder.path + "/old.backup"
      try await host.taffrail(["backup", file]).expect(status: 0)
      var written = Acknowledged()
      try await written.write(2, to: host.client())
      try await running[0].stop()
      try await host.taffrail(["reset", "--force"]).expect(status: 0)
      let restore = ["init", "--restore", file] + host.options
      try await host.taffrail(restore)
        .expect("server-1.before-reset-1 has", "more revisions", "Nothing was changed", status: 1)
      try await host.taffrail(restore + ["--yes"]).expect("Restored", status: 0)
    }
  }

  @Test func settingsThatARestoreWouldFailOnAreRejected() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 109, in: folder)
      try await host.initialize()
      running.append(try host.start())
      let (client, path) = (
        host.client(), "/api/v1/namespaces/kube-system/configmaps/taffrail-cluster"
      )
      try await client.untilReady(running[0])
      try await eventually("the settings exist") { try await client.get(path).status == 200 }
      let edits = [
        ("drills: perhaps", 422), ("podRange: 10.9.0.0/16", 422), ("controllers: typo", 422),
        ("backups: {s3: {url: 's3://b/p'}}", 422), ("drills: true", 200),
      ]
      for (text, status) in edits {
        let patch: JSONValue = ["data": ["cluster.conf": .string(text)]]
        let response = try await client.request(
          "PATCH", path, body: patch.serialized(), contentType: "application/merge-patch+json")
        #expect(response.status == status, "\(text): \(response)")
      }
      let erased = try await client.request(
        "PATCH", path, body: Array(#"{"data":null}"#.utf8),
        contentType: "application/merge-patch+json")
      #expect(erased.status == 422)
    }
  }

  @Test(arguments: [false, true]) func anInterruptedRecoveryCompletes(hasRetired: Bool) async throws
  {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", hasRetired ? 57 : 58, in: folder)
      try await host.initialize()
      running.append(try host.start())
      try await host.client().untilReady(running[0])
      var written = Acknowledged()
      try await written.write(1, to: host.client())
      try await running[0].stop()
      try await host.taffrail(["cluster", "recover", "--yes"]).expect(status: 0)
      // Undoes the last renames.
      let replica = host.home + "/server-1"
      try FileManager.default.moveItem(atPath: replica, toPath: replica + ".restoring")
      if !hasRetired {
        try FileManager.default.moveItem(atPath: replica + ".before-recovery-1", toPath: replica)
      }
      running.append(try host.start())
      try await host.client().untilReady(running[1])
      try await written.expectAll(from: host.client())
    }
  }

  @Test func hostsJoinAClusterThatWasRestoredElsewhereAndNeverGoBack() async throws {
    try await withHosts { folder, running in
      let old = try LoopbackHost("one", 61, in: folder)
      let worker = try LoopbackHost("worker", 62, in: folder)
      let new = try LoopbackHost("new", 63, in: folder)
      try await old.initialize()
      running.append(try old.start())
      running.append(try await worker.start(joining: old, asServer: false))
      let volumes = try [old.makeVolume(), worker.makeVolume()]
      let file = folder.path + "/old.backup"
      try await old.taffrail(["backup", file]).expect(status: 0)
      try await running[0].stop()
      try await new.taffrail(["init", "--restore", file] + new.options).expect(status: 0)
      running[0] = try old.start()
      running.append(try new.start())
      let token = try await new.token("--server")
      var written = Acknowledged()
      try await written.write(1, to: new.client())

      // The old cluster is still running.
      try await worker.join(new.url, token).expect(status: 0)
      try await worker.client(as: new).untilReady(running[1])
      for _ in 0..<5 { try await written.expectAll(from: worker.client(as: new)) }
      try await old.join(new.url, token, "--server").expect("has a quorum", "Nothing was changed")
      try await old.join(new.url, token, "--server", "--yes")
        .expect("server-1.before-rejoin-1", status: 0)
      try await old.client().untilReady(running[0])
      try await written.expectAll(from: old.client())
      #expect(volumes.allSatisfy(FileManager.default.fileExists(atPath:)))
    }
  }

  @Test func resetKeepsVolumesAndAReplicaThatMayBeNeeded() async throws {
    try await withHosts { folder, running in
      let (one, two) = (
        try LoopbackHost("one", 71, in: folder), try LoopbackHost("two", 72, in: folder)
      )
      try await one.initialize()
      running.append(try one.start())
      try await one.client().untilReady(running[0])
      var written = Acknowledged()
      try await written.write(2, to: one.client())
      try await one.taffrail(["reset"]).expect("last server", "server-1", "Nothing was changed")
      running.append(try await two.start(joining: one, asServer: true))
      let volume = try two.makeVolume()

      try await running[0].stop()
      try await two.taffrail(["reset", "--yes"]).expect("nothing was changed", "cluster recover")
      try await two.taffrail(["reset", "--force"])
        .expect("server-2.before-reset-1", "Kept 1 volume", status: 0)
      #expect(two.entries.sorted() == ["node", "server-2.before-reset-1"])
      try await two.taffrail(
        ["init", "--restore", two.home + "/server-2.before-reset-1"] + two.options
      ).expect(status: 0)
      running.append(try two.start())
      // The kept replica has the CA, so the old credentials work.
      try await two.client(as: one).untilReady(running[2])
      try await written.expectAll(from: two.client(as: one))

      try await two.taffrail(["reset", "--yes"]).expect("Kept 1 volume", status: 0)
      #expect(FileManager.default.contents(atPath: volume) == Data("precious".utf8))
      try await two.taffrail(["reset", "--delete-volumes"]).expect("volumes/pvc-1", status: 0)
      #expect(two.entries == ["server-2.before-reset-1"])
    }
  }

  @Test func hostsChangeTheirAddresses() async throws {
    try await withHosts { folder, running in
      var one = try LoopbackHost("one", 81, in: folder)
      try await one.initialize()
      running.append(try one.start())
      var worker = try LoopbackHost("worker", 82, in: folder)
      running.append(try await worker.start(joining: one, asServer: false))
      var written = Acknowledged()
      try await written.write(1, to: one.client())

      one.address = "127.0.0.83"
      try await one.taffrail(["init"] + one.options).expect("Repeat `taffrail join`", status: 0)
      worker.address = "127.0.0.84"
      try await worker.join(one.url, try await one.token()).expect(status: 0)
      try await worker.client(as: one).untilReady(running[1])
      // A new server catches up only if the membership has the first one's new address.
      let two = try LoopbackHost("two", 85, in: folder)
      var three = try LoopbackHost("three", 86, in: folder)
      running.append(try await two.start(joining: one, asServer: true))
      running.append(try await three.start(joining: one, asServer: true))

      three.address = "127.0.0.87"
      try await three.taffrail(["init"] + three.options).expect("taffrail join")
      try await three.join(two.url, try await one.token("--server"), "--server").expect(status: 0)
      try await three.client().untilReady(running[3])
      try await running[2].printed(three.url.dropFirst(8) + " is ready")
      try await running[0].stop()
      try await three.client().untilReady(running[3])
      try await written.write(1, to: three.client())
      try await written.expectAll(from: three.client())
      #expect(three.entries.filter { $0.hasPrefix("server-") } == ["server-3"])
    }
  }

  @Test func aLocalClusterRecoversWithItsHistory() async throws {
    let home = try ServerHome(ids: [1, 2, 3])
    var written = Acknowledged()
    try await home.whileRunning { client in
      try await written.write(2, to: client)
      try await home.run("cluster", "recover", "--yes").expect("a quorum responds")
      let restore = [
        "cluster", "restore", "--config", home.configuration, "--from", home.serverFolder(1),
      ]
      try await runTaffrail(restore, environment: ["TAFFRAIL_HOME": home.folder.path + "/other"])
        .expect("a quorum responds", "another data directory")
    }
    for id in [2, 3] { try FileManager.default.removeItem(atPath: home.serverFolder(id)) }
    try await home.run("cluster", "recover", "--yes").expect("recovered revision", status: 0)
    try await home.whileRunning { try await written.expectAll(from: $0) }
    let name = try #require(written.values.keys.first)
    try await runTaffrail(["log", "list", "-n", "default", "--data", home.serverFolder(3)])
      .expect(name, status: 0)
  }
}
