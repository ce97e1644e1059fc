import EtcdStore
import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

extension Trait where Self == ConditionTrait {
  static var needsEtcd: ConditionTrait {
    .enabled(if: EtcdCluster.program("etcd") != nil, "needs etcd; run apt-get install etcd-server")
  }
}

extension EtcdCluster {
  /// Runs `body` with the URL of a single member.
  static func withMember(_ body: (String) async throws -> Void) async throws {
    let folder = try TemporaryDirectory()
    let etcd = try EtcdCluster(binary: binary(), folder: folder.path, servers: 1)
    ProcessWatchdog.shared.started(etcd.processes[0])
    defer {
      withExtendedLifetime(folder) { etcd.stop() }
      ProcessWatchdog.shared.ended(etcd.processes[0])
    }
    try await body(etcd.urls[0])
  }
}

/// Real servers on real etcd processes.
@Suite(.needsRunner, .needsEtcd) struct EtcdProcessTests {
  private static let secret: String = "/api/v1/namespaces/default/secrets/kept"

  @Test func killingTheEtcdLeaderAndAServerLosesNothing() async throws {
    let folder = try TemporaryDirectory()
    let history = folder.path + "/history.jsonl"
    let end = try await ServerProcess(
      ["torture", "--etcd", "--seconds", "9", "--history", history],
      environment: ["TMPDIR": folder.path]
    ).ended()
    end.expect("all responses are linearizable and all watch checks passed", status: 0)
    let lines = try String(contentsOfFile: history, encoding: .utf8).split(separator: "\n")
    for (text, minimum) in [("\"input\":", 20), ("\"watch\":", 20), ("killLeaderAndServer", 1)] {
      #expect(lines.count { $0.contains(text) } >= minimum, "\(text) in \(end)")
    }
  }

  @Test func aClusterMovesToEtcdAndBack() async throws {
    try await EtcdCluster.withMember { url in
      let home = try ServerHome(ids: [1, 2])
      let builtIn =
        try String(contentsOfFile: home.configuration, encoding: .utf8) + "controllers: none\n"
      let backup = home.folder.path + "/backup"
      func use(_ text: String) throws {
        try text.write(toFile: home.configuration, atomically: true, encoding: .utf8)
      }
      func taffrail(_ words: String...) async throws -> ProcessEnd {
        try await ServerProcess(
          words + ["--config", home.configuration], environment: home.environment
        )
        .ended()
      }
      /// Runs both servers around `body`, and returns the Secret and the last revision.
      func running(_ body: () async throws -> Void) async throws -> (secret: JSONValue, last: Int) {
        let servers = try [1, 2].map(home.start)
        for (index, server) in servers.enumerated() {
          try await server.printed("serving")
          try await home.client(index + 1).untilReady(server)
        }
        try await body()
        let secret = try await home.client(2).get(Self.secret).json
        let list = try await home.client(2).get("/api/v1/namespaces").json
        for server in servers { server.signal(SIGTERM) }
        for server in servers { try await server.ended().expect(status: 0) }
        return (secret, Self.revision(of: list))
      }

      try use(builtIn)
      var written = Acknowledged()
      let original = try await running {
        try await written.write(3, to: home.client(1))
        _ = try await home.client(1).post(
          "/api/v1/namespaces/default/secrets",
          #"{"metadata":{"name":"kept"},"stringData":{"key":"value"}}"#)
      }
      try use(builtIn + "etcd: {servers: [\"\(url)\"]}\n")
      try await home.start(1).ended().expect("holds a replica of the built-in store")
      try await taffrail("backup", backup + "1").expect(status: 0)
      try await taffrail("cluster", "restore", "--from", backup + "1")
        .expect("into the etcd prefix /taffrail", status: 0)

      let onEtcd = try await running {
        try await written.write(3, to: home.client(2))
        let path = "/api/v1/namespaces/default/configmaps"
        let created = try await home.client(1).post(path, #"{"metadata":{"name":"gone"}}"#)
        let revision = String(Self.revision(of: created.json))
        _ = try await home.client(2).request("DELETE", path + "/gone")
        try await taffrail("log", "why", "configmap/gone")
          .expect("kubernetes-admin", "delete", status: 0)
        try await taffrail("log", "at", revision, "get", "configmaps").expect("gone", status: 0)
        try await taffrail("log", "diff", revision).expect("gone", status: 0)
        try await taffrail("cluster", "status").expect(
          "coordinator", "prefix /taffrail/", status: 0)
        try await taffrail("cluster", "add", "3").expect("etcdctl member add")
        try await taffrail("cluster", "remove", "2").expect("etcdctl member add")
        try await taffrail("cluster", "kill-leader").expect("etcdctl move-leader")
        try await taffrail("log", "verify").expect("etcdctl endpoint hashkv")
        try await taffrail("secrets", "rotate").expect(status: 0)
      }
      try await taffrail("backup", backup + "2").expect(status: 0)
      try await taffrail("cluster", "restore", "--from", backup + "2")
        .expect("before-restore-1.backup", status: 0)
      try use(builtIn)
      try await home.start(1).ended().expect("belongs to a cluster on etcd")
      try await taffrail("backup", backup + "3").expect(status: 0)
      try await taffrail("cluster", "restore", "--from", backup + "3")
        .expect("into 2 data directories", status: 0)
      let back = try await running { try await written.expectAll(from: home.client(1)) }

      for state in [onEtcd, back] {
        #expect(state.secret.at("data", "key") == "dmFsdWU=")
        #expect(state.secret.at("metadata", "uid") == original.secret.at("metadata", "uid"))
      }
      let revisions = [
        original.last, Self.revision(of: onEtcd.secret), onEtcd.last,
        Self.revision(of: back.secret), back.last,
      ]
      #expect(revisions == revisions.sorted() && original.last > 0)
    }
  }

  private static func revision(of object: JSONValue) -> Int {
    object.at("metadata", "resourceVersion")?.stringValue.flatMap { Int($0) } ?? 0
  }
}
