import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// Clones, moved disks and removed hosts, and the advice that each gets.
@Suite(.needsRunner) struct HostIdentityTests {
  private static let records: String = "/api/v1/namespaces/kube-system/secrets/taffrail-host-"

  @Test func resetStopsAServiceWhosePidFileIsLate() async throws {
    try await withHosts { folder, running in
      let original = try LoopbackHost("one", 61, in: folder)
      try await original.initialize()
      let copy = try LoopbackHost("one", 61, in: folder, directory: "copy")
      try await copy.copyDisk(of: original)
      running.append(try copy.start())
      try await running[0].printed("is not the machine that joined as one")
      try FileManager.default.removeItem(atPath: copy.home + "/run/supervisor.pid")
      try await copy.taffrail(["reset"]).expect("Stopping the host", status: 0)
      try await running[0].ended().expect(status: 0)
    }
  }

  @Test func aServersDiskMovesOnlyAfterItsMachineHasStopped() async throws {
    try await withHosts { folder, running in
      let hosts = try ["one", "two", "three"].enumerated().map {
        try LoopbackHost($1, 61 + $0, in: folder)
      }
      let (one, three) = (hosts[0], hosts[2])
      try await one.initialize()
      running.append(try one.start())
      for host in hosts.dropFirst() {
        running.append(try await host.start(joining: one, asServer: true))
      }
      var written = Acknowledged()
      try await written.write(2, to: one.client())
      _ = try three.makeVolume()
      let moved = try LoopbackHost("three", 64, in: folder, directory: "moved")
      try await moved.copyDisk(of: three)
      running.append(try moved.start())
      try await running[3].printed("is not the machine that joined as three")
      let token = try await one.token("--server")
      let files = moved.entries.sorted()
      try await moved.join(one.url, token, "--server").expect("running on another", status: 1)
      try await moved.taffrail(["init"] + moved.options).expect("taffrail join", status: 1)
      #expect(moved.entries.sorted() == files)

      try await running[2].stop()
      try await eventually("the leader misses the server") {
        try await moved.join(one.url, token, "--server").status == 0
      }
      try await running[3].printed("server is a voter")
      try await moved.join(one.url, token, "--server").expect(status: 0)
      try await moved.client().untilReady(running[3])
      try await written.expectAll(from: moved.client())
      #expect(
        moved.entries.filter { $0.hasPrefix("server-") }.sorted()
          == ["server-3.before-rejoin-1", "server-4"])
      let volume = "/node/kubelet/volumes/pvc-1/file"
      #expect(FileManager.default.contents(atPath: moved.home + volume) == Data("precious".utf8))

      running[2] = try three.start()
      try await running[2].printed("the cluster has removed three")
      #expect(three.processNames.isEmpty)
      try await three.taffrail(["status"]).expect("this host: the cluster has removed three")
      try await three.taffrail(["check"]).expect("the cluster has removed three")
      try await three.join(one.url, token, "--server").expect("duplicate name", status: 1)
      try await three.join(one.url, token, "--name", "four").expect("Kept 1 volume", status: 0)
      try await three.client(as: one).untilReady(running[2])
      #expect(try await three.client("node-four-client").get("/api").status == 200)
      for path in ["/pki/ca.key", "/spare/pki/ca.key", "/kubeconfig"] {
        #expect(!FileManager.default.fileExists(atPath: three.home + path))
      }

      let node = #"{"metadata":{"name":"two"}}"#
      #expect(try await one.client().post("/api/v1/nodes", node).status == 201)
      let deleted = try await ServerProcess(command: [
        "kubectl", "--kubeconfig", one.home + "/kubeconfig", "delete", "node", "two",
      ]).ended()
      deleted.expect("keeps its vote", "`taffrail cluster remove 2`", status: 0)
    }
  }

  @Test func theOnlyServersDiskMovesWithInit() async throws {
    try await withHosts { folder, running in
      let one = try LoopbackHost("one", 65, in: folder)
      try await one.initialize()
      running.append(try one.start())
      try await one.client().untilReady(running[0])
      var written = Acknowledged()
      try await written.write(2, to: one.client())
      try await running[0].stop()
      let moved = try LoopbackHost("one", 66, in: folder, directory: "moved")
      try await moved.copyDisk(of: one)
      running[0] = try moved.start()
      try await running[0].printed("run `taffrail init`")
      try await moved.taffrail(["init"] + moved.options).expect(status: 0)
      try await moved.client().untilReady(running[0])
      try await written.expectAll(from: moved.client())
    }
  }

  @Test func aRemovedWorkerIsRejectedAndJoinsWithNewCredentials() async throws {
    try await withHosts { folder, running in
      let (one, work) = (
        try LoopbackHost("one", 67, in: folder), try LoopbackHost("work", 68, in: folder)
      )
      try await one.initialize()
      running.append(try one.start())
      running.append(try await work.start(joining: one, asServer: false))
      let stolen = try LoopbackHost("work", 69, in: folder, directory: "stolen")
      try await stolen.copyDisk(of: work)
      var thief = one.client()
      thief.credential = stolen.client("node-work-client").credential
      #expect(try await thief.get("/api").status == 200)
      #expect(try await one.client().request("DELETE", Self.records + "work").status == 200)
      #expect(try await thief.get("/api").status == 401)
      try await running[1].printed("the cluster has removed work")

      // It stays stopped without a server to ask.
      for process in running { try await process.stop() }
      running = [try work.start()]
      try await running[0].printed("the cluster has removed work")
      running.append(try one.start())
      try await one.client().untilReady(running[1])
      try await work.join(one.url, try await one.token()).expect(status: 0)
      try await work.client(as: one).untilReady(running[0])
      #expect(try await work.client("node-work-client").get("/api").status == 200)
      #expect(try await thief.get("/api").status == 401)
    }
  }

  @Test func aWorkerRevealsARevertAfterItsRevisionsWereUsedAgain() async throws {
    try await withHosts { folder, running in
      let (one, work) = (
        try LoopbackHost("one", 73, in: folder), try LoopbackHost("work", 74, in: folder)
      )
      try await one.initialize("--certificate-lifetime", "10s")
      running.append(try one.start())
      running.append(try await work.start(joining: one, asServer: false))
      let snapshot = folder.path + "/snapshot"
      try await running[0].stop()
      try FileManager.default.copyItem(atPath: one.home, toPath: snapshot)
      running[0] = try one.start()
      try await one.client().untilReady(running[0])
      var lost = Acknowledged()
      let seen = try await lost.write(to: one.client()).json.at("metadata", "resourceVersion")
      // The second renewal shows a sync that began after the write.
      let renewals = running[1].output.ranges(of: "renewed").count
      try await eventually { running[1].output.ranges(of: "renewed").count >= renewals + 2 }
      #expect(!running[1].output.contains("reverted"))

      running[1].signal(SIGSTOP)
      defer { running[1].signal(SIGCONT) }
      try await running[0].stop()
      try FileManager.default.removeItem(atPath: one.home)
      try FileManager.default.moveItem(atPath: snapshot, toPath: one.home)
      running[0] = try one.start()
      try await one.client().untilReady(running[0])
      try await lost.write(50, to: one.client())
      let query = "watch=1&timeoutSeconds=50&resourceVersion=\(seen?.stringValue ?? "")"
      async let watch = one.client().get("/api/v1/namespaces/default/configmaps?\(query)")
      running[1].signal(SIGCONT)
      try await running[1].printed("was reverted to an earlier state")
      #expect(try await watch.body.contains(#""code":410"#))
    }
  }
}
