import EtcdStore
import Foundation
import JSONDocument
import Testing

@testable import ClusterHarness

/// Forms clusters with `init`, `token`, `join`, `run` and `reset`.
@Suite(.needsRunner) struct HostClusterTests {
  @Test(.needsEtcd) func serversOnEtcdJoinAndNeedNoQuorum() async throws {
    try await EtcdCluster.withMember { url in
      try await withHosts { folder, running in
        let hosts = try ["one", "two", "three"].enumerated().map {
          try LoopbackHost($1, $0 + 41, in: folder)
        }
        let (one, two, three) = (hosts[0], hosts[1], hosts[2])
        let start = ["init", "--etcd-servers", url]
        try await one.taffrail(start + one.options).expect(status: 0)
        running.append(try one.start())
        let token = try await one.token("--server")
        try await three.taffrail(start + three.options).expect("already holds a cluster")
        try await two.join(one.url, token, "--server").expect(status: 0)
        running.append(try two.start())
        try await running[0].printed(two.url.dropFirst(8) + " is ready")
        try await running[0].stop().expect(status: 0)
        var written = Acknowledged()
        try await two.client().untilReady(running[1])
        try await written.write(2, to: two.client())
        try await two.taffrail(["cluster", "remove", "1"]).expect(status: 0)
        let backup = folder.path + "/backup"
        try await two.taffrail(["backup", backup]).expect(status: 0)
        try await running[1].stop()
        let restore = ["--etcd-prefix", "/new", "--restore", backup, "--revision-margin", "100"]
        try await three.taffrail(start + restore + three.options).expect("Restored", status: 0)
        running.append(try three.start())
        try await three.client().untilReady(running[2])
        try await written.expectAll(from: three.client())
      }
    }
  }

  @Test func serversJoinFailOverRestartAndLeave() async throws {
    try await withHosts { folder, running in
      let hosts = try ["one", "two", "three", "worker"].enumerated().map {
        try LoopbackHost($1, $0 + 11, in: folder)
      }
      let (one, two, three, worker) = (hosts[0], hosts[1], hosts[2], hosts[3])
      try await one.taffrail(["init"] + one.options).expect("taffrail run", status: 0)
      running.append(try one.start())
      let token = try await one.token("--server")
      let created = try await one.client().post(
        "/api/v1/namespaces/kube-system/secrets",
        #"{"metadata":{"name":"early"},"stringData":{"key":"value"}}"#)
      #expect(created.status == 201, "\(created)")

      // The worker learns of the later servers by itself, and the third joins through a follower.
      try await worker.join(one.url, token).expect(status: 0)
      let workerProcess = try worker.start()
      running.append(workerProcess)
      for (host, contact) in [(two, one), (three, two)] {
        try await host.join(contact.url, token, "--server").expect(status: 0)
        running.append(try host.start())
        try await running[running.count - 1].printed("server is a voter")
      }
      try await workerProcess.printed(three.url.dropFirst(8) + " is ready")
      try await two.join(one.url, token, "--server").expect(status: 0)

      try await running[0].stop().expect("stopped", status: 0)
      var written = Acknowledged()
      try await three.client().untilReady(running[3])
      try await written.write(2, to: three.client())
      let secret = try await three.client().get("/api/v1/namespaces/kube-system/secrets/early")
      #expect(secret.json.at("data", "key") == "dmFsdWU=", "\(secret)")
      #expect(try await worker.client("node-worker-client").get("/api").status == 200)
      for name in ["ca.key", "peer-ca.key", "front-proxy-ca.key", "service-account.key"] {
        let copies = hosts.map { FileManager.default.contents(atPath: "\($0.home)/pki/\(name)") }
        #expect(copies[0] != nil && copies == [copies[0], copies[0], copies[0], nil])
      }

      running.append(try one.start())
      try await running[4].printed("\(one.url.dropFirst(8)) is ready")
      // With two servers left, a stopped one must run again to be removed.
      for host in [worker, three, two] {
        if host.name == "two" { try await running[2].stop() }
        let end = try await host.taffrail(["reset"])
        #expect(end.status == 0 && !end.output.contains("Warning") && host.isAbsent, "\(end)")
      }
      try await written.write(1, to: one.client())
      try await written.expectAll(from: one.client())
      let records = try await one.client().get(
        "/api/v1/namespaces/kube-system/secrets?fieldSelector=type%3Dtaffrail.io/host")
      #expect(records.json["items"]?.arrayValue?.count == 1, "\(records)")
    }
  }

  @Test func aBackupRestoresOntoOtherAddresses() async throws {
    try await withHosts { folder, running in
      let old = try LoopbackHost("one", 31, in: folder, directory: "old")
      let oldWorker = try LoopbackHost("two", 32, in: folder, directory: "old-worker")
      let (one, two) = (
        try LoopbackHost("one", 33, in: folder), try LoopbackHost("two", 34, in: folder)
      )
      let settings = ["--service-range", "10.77.0.0/16", "--controllers", "none"]
      try await old.taffrail(["init"] + old.options + settings).expect(status: 0)
      running.append(try old.start())
      let oldToken = try await old.token()
      try await oldWorker.join(old.url, oldToken).expect(status: 0)
      let secret = RandomSecret("kept")
      try await secret.write(to: old.client())
      let file = folder.path + "/old.backup"
      try await old.taffrail(["backup", file]).expect("full state", status: 0)
      try await old.taffrail(["log", "list"]).expect("kept", status: 0)
      try await running[0].stop()

      let restore = ["init", "--restore", file, "--set", "drills=true"] + one.options
      try await one.taffrail(restore + ["--service-range", "10.96.0.0/16"]).expect("original range")
      #expect(one.isAbsent)
      try await one.taffrail(restore).expect("Restored revision", status: 0)
      try await one.taffrail(restore).expect("nothing was restored")
      running.append(try one.start())
      try await two.join(one.url, try await one.token("--server"), "--server").expect(status: 0)
      running.append(try two.start())
      try await running[2].printed("server is a voter")
      var client = two.client()
      client.credential = old.client().credential
      try await client.untilReady(running[2])
      try await secret.expectServed(by: client)
      try await oldWorker.taffrail(["cluster", "restore", "--from", file]).expect("is a worker")
      let status = try await client.get("/taffrail/status").json
      #expect(status["drills"] == true && status.at("backups", "intervalSeconds") == 43_200)
      try await two.taffrail(["cluster", "status"])
        .expect(String(one.url.dropFirst(8)), String(two.url.dropFirst(8)), status: 0)
      let late = try LoopbackHost("late", 35, in: folder)
      try await late.join(one.url, oldToken).expect("token")
    }
  }

  @Test func rejectedJoinsLeaveNothingAndWorkersRenew() async throws {
    try await withHosts { folder, running in
      let one = try LoopbackHost("one", 21, in: folder)
      let worker = try LoopbackHost("worker", 22, in: folder)
      let create = ["init", "--certificate-lifetime", "10s"] + one.options
      try await one.taffrail(create + ["--pod-range", "10.96.0.0/16"]).expect("overlaps")
      #expect(one.isAbsent)
      for _ in 0..<2 { try await one.taffrail(create).expect(status: 0) }
      try await one.taffrail(create + ["--name", "other"]).expect("cannot change in place")
      running.append(try one.start())
      let (token, expiring, revoked) = try await (
        one.token(), one.token("--ttl", "1s"), one.token()
      )
      try await one.taffrail(["token", "delete", revoked]).expect("Revoked", status: 0)
      let parts = token.components(separatedBy: ".")
      let list = try await one.taffrail(["token", "list"]).output
      #expect(list.contains("\(parts[1])  worker") && !list.contains(parts[2]), "\(list)")
      // The token must not work as a bootstrap token, which could request any node's certificate.
      var bearer = one.client()
      (bearer.credential, bearer.token) = (nil, "\(parts[1]).\(parts[2])")
      #expect(try await bearer.get("/api").status == 401)

      func altered(_ part: Int) -> String {
        token.replacingOccurrences(of: parts[part], with: String(parts[part].reversed()))
      }
      try await worker.join(one.url, "secret").expect("malformed", status: 64)
      try await worker.join(one.url, altered(2)).expect("token is invalid")
      try await worker.join(one.url, altered(3)).expect("does not match the token")
      try await worker.join(one.url, revoked).expect("revoked")
      try await worker.join(one.url, token, "--server").expect("worker token cannot")
      try await worker.join(one.url, token, "--name", "one").expect("duplicate name")
      try await worker.join(one.url, token, "--address", one.address).expect("duplicate address")
      // The client retries an unreachable server for longer than the short token lasts.
      try await worker.join(worker.url, token).expect("unreachable")
      try await worker.join(one.url, expiring).expect("expired")
      #expect(worker.isAbsent)

      try await worker.join(one.url, token).expect(status: 0)
      // These are the files of a join that was interrupted before its last write.
      try FileManager.default.moveItem(
        atPath: worker.home + "/host.json", toPath: worker.home + "/.incomplete")
      for _ in 0..<2 { try await worker.join(one.url, token).expect(status: 0) }
      let twin = try LoopbackHost("worker", 22, in: folder, directory: "twin")
      try await twin.join(one.url, token).expect("duplicate name")

      running.append(try worker.start())
      try await running[1].printed("renewed the node's certificates")
      #expect(try await worker.client("node-worker-client").get("/api").status == 200)
      try await one.taffrail(["reset", "--yes"]).expect("Deleting the replica", status: 0)
      try await worker.taffrail(["reset"]).expect("still lists this host", status: 0)
      try await worker.taffrail(["reset"]).expect("nothing was changed", status: 0)
      #expect(one.isAbsent && worker.isAbsent && twin.isAbsent)
    }
  }
}
