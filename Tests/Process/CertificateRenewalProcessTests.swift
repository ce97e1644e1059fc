import Foundation
import JSONDocument
import KubernetesClient
import TestSupport
import Testing

@testable import ClusterHarness

/// Real processes whose certificates last seconds. Renewal at half the lifetime leaves about seven
/// seconds for a slow machine.
@Suite(.needsRunner) struct CertificateRenewalProcessTests {
  private static let lifetimeSeconds: Int = 16
  private static let configMaps: String = "/api/v1/namespaces/default/configmaps"

  /// Returns a client that verifies the server, keeps its connection and never retries.
  private func client(kubeconfig: String, port: Int? = nil) throws -> HTTPSClient {
    var configuration = try KubeConfiguration.load(path: kubeconfig)
    if let port { configuration.port = port }
    return try HTTPSClient(
      configuration: configuration,
      options: .init(retryBudgetMilliseconds: 0, watchTimeoutSeconds: 3))
  }

  /// Requires `status`. A 401 is repeated only if this process stalled between loading its
  /// certificate and sending the request, for long enough that the certificate could expire.
  private func require(_ status: Int, from request: () async throws -> Int) async throws {
    while true {
      let start = ContinuousClock.now
      let actual = try await request()
      if actual == 401, start.duration(to: .now) > .seconds(Self.lifetimeSeconds / 4) { continue }
      return try #require(actual == status)
    }
  }

  private func createConfigMap(with client: HTTPSClient) async throws {
    let body = Array(#"{"metadata":{"generateName":"renewal-"}}"#.utf8)
    try await require(201) {
      try await client.raw(method: "POST", path: Self.configMaps, body: body).status
    }
  }

  /// Starts a hollow node agent that connects directly to the first server.
  private func startAgent(_ home: ServerHome) async throws -> ServerProcess {
    let path = home.home + "/pki/hollow-nodes.kubeconfig"
    let endpoint = try KubeConfiguration.load(path: path).server
    try String(contentsOfFile: path, encoding: .utf8)
      .replacingOccurrences(of: endpoint, with: "https://127.0.0.1:\(home.servers[0].apiPort)")
      .write(toFile: path, atomically: true, encoding: .utf8)
    let agent = try ServerProcess(["kubelet", "--hollow", "1", "--kubeconfig", path])
    try await agent.printed("registered")
    return agent
  }

  private func expectPodToRun(_ client: HTTPSClient) async throws {
    _ = try await client.create(
      .pods, namespace: "default",
      object: [
        "metadata": ["name": "late"],
        "spec": ["nodeName": "hollow-1", "containers": [["name": "c", "image": "pause"]]],
      ], subresource: nil)
    try await eventually("the node agent runs a pod") {
      let pod = try? await client.get(.pods, namespace: "default", name: "late")
      return pod?.at("status", "phase") == "Running"
    }
  }

  private func expectExpiryToBeReported(_ home: ServerHome, after start: Date) async throws {
    let page = try await home.client(1).get("/metrics").body
    let sample = #"taffrail_certificate_expiration_timestamp_seconds{name="admin",type="leaf"} "#
    let line = try #require(page.split(separator: "\n").first { $0.hasPrefix(sample) })
    let expiry = try #require(Double(line.dropFirst(sample.count)))
    #expect(expiry > start.timeIntervalSince1970 + Double(2 * Self.lifetimeSeconds))
    #expect(page.contains(#"{name="peer-ca",type="ca"}"#))
    #expect(page.contains("\ntaffrail_certificate_renewal_failures_total 0\n"))
    try await ServerProcess(
      ["cluster", "status", "--config", home.configuration], environment: home.environment
    ).ended().expect("certificates: next expiry ", "next CA expiry ", status: 0)
  }

  @Test func clusterServesEveryRequestAcrossSeveralLifetimes() async throws {
    let home = try ServerHome(ids: [1, 2, 3])
    let text = try String(contentsOfFile: home.configuration, encoding: .utf8)
    try (text + "certificateLifetime: \(Self.lifetimeSeconds)s\n")
      .write(toFile: home.configuration, atomically: true, encoding: .utf8)
    var servers = try [1, 2, 3].map { try home.start($0) }
    defer { for server in servers { server.signal(SIGKILL) } }
    for (index, server) in servers.enumerated() {
      try await server.printed("serving")
      try await home.client(index + 1).untilReady(server)
    }
    let start = Date()
    let agent = try await startAgent(home)
    defer { agent.signal(SIGKILL) }
    let clients = try home.servers.map {
      try client(kubeconfig: home.home + "/kubeconfig", port: $0.apiPort)
    }
    defer { for client in clients { client.shutDown() } }
    let informer = Informer(client: clients[1], resource: .configMaps)
    let watching = Task { await informer.run() }
    defer { watching.cancel() }

    var written = 0
    while Date() < start + Double(2 * Self.lifetimeSeconds + 1) {
      try await createConfigMap(with: clients[written % 3])
      // This client makes a new connection, and so a handshake, for each request.
      try await require(200) { try await home.client(written % 3 + 1).get("/api").status }
      written += 1
      try await Task.sleep(for: .milliseconds(100))
    }
    try await expectPodToRun(clients[0])
    #expect(!agent.output.contains("Unauthorized"), "\(agent.output)")
    try await expectExpiryToBeReported(home, after: start)

    // The other servers started with peer certificates that have expired by now.
    try await servers[2].stop().expect(status: 0)
    servers[2] = try home.start(3)
    try await home.client(3).untilReady(servers[2])
    try await createConfigMap(with: clients[2])
    try await eventually("the watch delivers every write") {
      let created = informer.list().filter { $0.at("metadata", "generateName") == "renewal-" }
      return created.count == written + 1
    }
  }

  @Test func standaloneServerRetriesAFailedRenewalAndRejectsTheExpiredCertificate() async throws {
    let folder = try TemporaryDirectory()
    let data = folder.path + "/data"
    let server = try await Standalone.start(
      data,
      options: ["--controllers", "none", "--certificate-lifetime", "\(Self.lifetimeSeconds)s"])
    defer { server.process.signal(SIGKILL) }
    let following = try client(kubeconfig: data + "/kubeconfig")
    defer { following.shutDown() }
    let opening = ContinuousClock.now
    let fixed = try await RawConnection(port: server.client.port, .tls(server.client.credential))
    fixed.send(Array("GET /api HTTP/1.1\r\nHost: test\r\n\r\n".utf8))
    let hasStalled = opening.duration(to: .now) > .seconds(Self.lifetimeSeconds / 4)
    let expired = ContinuousClock.now + .seconds(Self.lifetimeSeconds + 2)

    let key = data + "/pki/front-proxy-ca.key"
    try FileManager.default.moveItem(atPath: key, toPath: key + ".moved")
    try await server.process.printed("certificate renewal failed and will be retried: \(key)")
    try FileManager.default.moveItem(atPath: key + ".moved", toPath: key)
    try await eventually("a later pass succeeds") {
      (try? await following.read(path: "/taffrail/status"))?["certificateErrors"] == []
    }

    try await Task.sleep(until: expired)
    try await createConfigMap(with: following)
    fixed.send(Array("GET /api HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n".utf8))
    let responses = String(decoding: try await fixed.untilClosed(), as: UTF8.self)
    #expect(responses.hasPrefix("HTTP/1.1 200") || hasStalled)
    #expect(responses.contains("HTTP/1.1 401"))
    try await server.process.stop().expect("renewed certificates", status: 0)
  }

  @Test func invalidLifetimeFlagIsRejected() async throws {
    let folder = try TemporaryDirectory()
    try await ServerProcess(Standalone.arguments(folder.path, ["--certificate-lifetime", "1s"]))
      .ended().expect("--certificate-lifetime must be a duration from 10s", status: 64)
  }
}
