import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// `cluster`, `secrets` and `backup` with only a kubeconfig, and the settings of `server --id`.
@Suite(.needsRunner) struct RemoteOperationTests {
  private static func home(ids: [Int], settings: String) throws -> ServerHome {
    let home = try ServerHome(ids: ids)
    let text = try String(contentsOfFile: home.configuration, encoding: .utf8) + settings
    try text.write(toFile: home.configuration, atomically: true, encoding: .utf8)
    return home
  }

  /// Writes a kubeconfig for one server. An unverified one restricts the client to the relay.
  private static func kubeconfig(
    _ home: ServerHome, server: Int, verifies: Bool = true, user: String = "admin"
  ) throws -> String {
    let path = "\(home.folder.path)/\(UUID().uuidString)"
    let trust =
      verifies ? "certificate-authority: home/pki/ca.crt" : "insecure-skip-tls-verify: true"
    try """
    current-context: c
    contexts: [{name: c, context: {cluster: c, user: u}}]
    clusters: [{name: c, cluster: {server: "https://127.0.0.1:\(home.server(server).apiPort)", \(trust)}}]
    users: [{name: u, user: {client-certificate: home/pki/\(user).crt, client-key: home/pki/\(user).key}}]
    """.write(toFile: path, atomically: true, encoding: .utf8)
    return path
  }

  @Test func commandsNeedOnlyAKubeconfig() async throws {
    let home = try Self.home(ids: [1, 2, 3], settings: "controllers: none\ndrills: true\n")
    var servers = try (1...3).map(home.start)
    defer { for server in servers { server.signal(SIGKILL) } }
    for id in 1...3 {
      try await servers[id - 1].printed("serving")
      try await home.client(id).untilReady(servers[id - 1])
    }
    let direct = ["--kubeconfig", try Self.kubeconfig(home, server: 1)]
    let relayed = ["--kubeconfig", try Self.kubeconfig(home, server: 1, verifies: false)]
    for (target, leader) in [(direct, "3"), (relayed, "2")] {
      try await runTaffrail(["cluster", "transfer", leader] + target).expect("leader", status: 0)
      let status = try await runTaffrail(["cluster", "status", "-o", "json"] + target)
      let replicas = try JSONValue(parsing: Array(status.output.utf8))["replicas"]?.arrayValue
      #expect(replicas?.map { $0["pid"]?.intValue } == servers.map { Int64($0.pid) }, "\(status)")
    }

    // The first file of a list sets only the context.
    let first = home.folder.path + "/first"
    try "current-context: other".write(toFile: first, atomically: true, encoding: .utf8)
    let list = ["KUBECONFIG": "\(first):\(direct[1])"]
    try await runTaffrail(["secrets", "status", "--context", "c"], environment: list)
      .expect("Active key:", status: 0)

    let secret = RandomSecret("kept")
    let backups = home.folder.path + "/backups/"
    let sealing = ["--passphrase-file", first]
    try await runTaffrail(["backup", backups] + direct).expect("full state", status: 0)
    let full = backups + (try FileManager.default.contentsOfDirectory(atPath: backups).joined())
    try await secret.write(to: home.client(2))
    try await runTaffrail(["backup", backups + "next", "--since", full] + sealing + direct)
      .expect("changes after revision", status: 0)
    let unsealed = TemporaryDirectory.files(in: backups, containing: ["PRIVATE KEY"])
    #expect(unsealed.map { backups + $0 } == [full])
    let restored = try ServerHome(ids: [7])
    try await restored.run("cluster", "restore", "--from", backups + "next", sealing[0], sealing[1])
      .expect(status: 0)
    try await restored.whileRunning { try await secret.expectServed(by: $0) }

    let drill = try ServerProcess(["cluster", "kill-leader", "--writers", "1"] + relayed)
    try await drill.printed("is the leader")
    let leader = try #require(servers.firstIndex { drill.output.contains("(pid \($0.pid))") })
    #expect(try await servers[leader].ended().exit == .killed(signal: SIGKILL))
    servers[leader] = try home.start(leader + 1)
    try await drill.ended().expect("no acknowledged write was lost", status: 0)
    try await runTaffrail(["cluster", "kill-leader", "--silent", "--writers", "1"] + direct)
      .expect("new leader", "no acknowledged write was lost", status: 0)
  }

  @Test func settingsApplyAndRoutesAreGuarded() async throws {
    let home = try Self.home(
      ids: [1],
      settings: """
        disableAdmissionPlugins: [ServiceAccount, Priorty]
        defaultToleration: 7s
        backups: {interval: 1s, keep: 1}
        nodes: [{name: n}]
        """)
    let server = try ServerProcess(
      [
        "server", "--config", home.configuration, "--id", "1", "--controllers", "none",
        "--allow-privileged", "false",
      ], environment: home.environment)
    defer { server.signal(SIGKILL) }
    try await server.printed(#"unknown admission plugin "Priorty", did you mean Priority?"#)
    try await server.printed("serving")
    let admin = try home.client(1)
    try await admin.untilReady(server)
    func createPod(privileged: Bool) async throws -> Answer {
      try await admin.post(
        "/api/v1/namespaces/default/pods",
        #"{"metadata":{"generateName":"p"},"spec":{"containers":[{"name":"c","image":"i","#
          + #""securityContext":{"privileged":\#(privileged)}}]}}"#)
    }
    try await createPod(privileged: true).expectStatus(422, "Invalid", "privileged")
    let pod = try await createPod(privileged: false)
    #expect(
      pod.json.at("spec", "tolerations")?.arrayValue?.map { $0["tolerationSeconds"] } == [7, 7])

    let target = ["--kubeconfig", try Self.kubeconfig(home, server: 1)]
    try await runTaffrail(["cluster", "kill-leader"] + target).expect("drills are disabled")
    try await admin.post("/taffrail/drill", #"{"server":1,"fault":"kill"}"#)
      .expectStatus(403, "Forbidden", "drills are disabled")
    let node = APIClient(port: admin.port, credential: home.credential("node-n-client"))
    for (method, path) in [
      ("GET", "backup"), ("POST", "drill"), ("GET", "relay"), ("POST", "relay"),
    ] {
      try await node.request(method, "/taffrail/\(path)").expectStatus(
        403, "Forbidden", "system:node:n")
    }

    // The first backup expires once the second is complete.
    try await server.printed("wrote a scheduled backup")
    let directory = home.home + "/backups"
    let oldest = try #require(try FileManager.default.contentsOfDirectory(atPath: directory).min())
    try await eventually { !FileManager.default.fileExists(atPath: "\(directory)/\(oldest)") }
    try await runTaffrail(["cluster", "status"] + target).expect("backups: newest", status: 0)
    #expect(try await admin.get("/metrics").body.contains("taffrail_backup_failures_total 0"))
    let leases = try await admin.get("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases")
    #expect(leases.json["kind"] == "LeaseList" && !leases.body.contains("kube-scheduler"))
    try await server.stop().expect(status: 0)
    let newest = try FileManager.default.contentsOfDirectory(atPath: directory)
      .filter { $0.hasSuffix(".backup") }.max()
    try await runTaffrail(["backup", "verify", "\(directory)/\(newest ?? "")"]).expect(status: 0)
  }
}
