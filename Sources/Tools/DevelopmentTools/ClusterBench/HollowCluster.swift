import ChildProcesses
import ClusterConfiguration
import EtcdStore
import Foundation
import KubernetesClient

/// A temporary control plane with controllers, a scheduler and hollow nodes, on loopback.
final class HollowCluster {
  enum ControlPlane: Sendable {
    case standalone
    /// Three servers behind an endpoint.
    case replicated
    /// The same, set up by `init` and `join`, so that they serve hosts.
    case hosts
    /// kube-apiserver, etcd, kube-controller-manager and kube-scheduler from PATH.
    case upstream
    /// One server without controllers.
    case apiServer
    /// One kube-apiserver on one etcd.
    case upstreamAPIServer
    /// Three kube-apiservers behind an endpoint, three etcd members, kube-controller-manager and
    /// kube-scheduler.
    case upstreamReplicated
  }

  struct Failure: Error, CustomStringConvertible {
    var description: String
  }

  private let binary: String
  private let directory: String
  private var children: [(name: String, process: ChildProcess)] = []
  /// The data directory of each server that runs on a host, by its ID.
  private var hostHomes: [Int: String] = [:]
  private var upstream: KubeAPIServer?
  private var etcd: EtcdCluster?
  /// The loopback ports of the API servers behind the endpoint; empty without an endpoint.
  private(set) var serverPorts: [Int] = []
  private(set) var kubeconfigPath: String = ""
  /// The process IDs of the control plane, without the hollow nodes.
  private(set) var controlPlaneProcesses: [Int32] = []

  /// The processes that this cluster started itself, and the members of its etcd.
  var namedProcesses: [(name: String, pid: Int32)] {
    children.map { ($0.name, $0.process.pid) }
      + (etcd?.processes ?? []).enumerated().map { ("etcd-\($0.offset + 1)", $0.element) }
  }

  /// Runs `body` with a cluster whose nodes are all schedulable. Afterwards, also after a failure,
  /// kills its processes and removes `directory`.
  static func run<Result>(
    _ controlPlane: ControlPlane, nodes: Int, binary: String, directory: String,
    _ body: (HollowCluster, HTTPSClient, NodeReadiness) async throws -> Result
  ) async throws -> Result {
    let cluster = HollowCluster(binary: binary, directory: directory)
    defer { cluster.stop() }
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    try await cluster.start(controlPlane)
    var options = HTTPSClient.Options(userAgent: "taffrail-bench", requestTimeoutSeconds: 120)
    // As patient as a kubelet, because a gap in these watches would count as one of the nodes.
    (options.handshakeTimeoutSeconds, options.silenceTimeoutSeconds) = (30, 50)
    let client = try HTTPSClient(
      configuration: KubeConfiguration.load(path: cluster.kubeconfigPath), options: options)
    defer { client.shutDown() }
    try await cluster.wait(for: "the API server") {
      (try? await client.raw(method: "GET", path: "/readyz").status) == 200
    }
    let readiness = NodeReadiness(client: client)
    guard nodes > 0 else { return try await body(cluster, client, readiness) }
    try cluster.spawn(
      "hollow-nodes",
      [binary, "kubelet", "--hollow", String(nodes), "--kubeconfig", cluster.kubeconfigPath])
    let watching = Task { await readiness.run() }
    defer { watching.cancel() }
    try await cluster.wait(for: "\(nodes) nodes", seconds: 600) {
      readiness.isSettled(nodes: nodes)
    }
    return try await body(cluster, client, readiness)
  }

  private init(binary: String, directory: String) {
    self.binary = binary
    self.directory = directory
  }

  /// Polls `condition` until it holds. Throws if a process exits or the time runs out.
  func wait(for goal: String, seconds: Int = 120, until condition: () async throws -> Bool)
    async throws
  {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while try await !condition() {
      try checkProcesses()
      guard ContinuousClock.now < deadline else {
        throw Failure(description: "timed out after \(seconds) s waiting for \(goal)")
      }
      try await Task.sleep(for: .milliseconds(50))
    }
  }

  /// Throws with the end of its log if a process has exited.
  func checkProcesses() throws {
    guard let (name, process) = children.first(where: { !$0.process.isRunning }) else { return }
    let log = FileManager.default.contents(atPath: "\(directory)/\(name).log") ?? Data()
    throw Failure(
      description: "\(name) \(process.wait()):\n"
        + String(decoding: log.suffix(2_000), as: UTF8.self)
    )
  }

  /// Signals a server of a replicated control plane. Call `restart` before the next `wait`.
  func signal(server id: Int, _ signal: Int32) {
    _ = children.first { $0.name == "server-\(id)" }?.process.signal(signal)
  }

  /// Waits for a signalled server to exit and starts it again.
  func restart(server id: Int) throws {
    let name = "server-\(id)"
    _ = children.first { $0.name == name }?.process.wait()
    children.removeAll { $0.name == name }
    try startServer(id)
    if let pid = children.last?.process.pid { controlPlaneProcesses[id - 1] = pid }
  }

  private func start(_ controlPlane: ControlPlane) async throws {
    kubeconfigPath = directory + "/kubeconfig"
    switch controlPlane {
    case .standalone, .apiServer:
      let controllers = controlPlane == .apiServer ? ["--controllers", "none"] : []
      try spawn("server", [binary, "server", "--standalone", "--data", directory] + controllers)
      try await wait(for: "the server") { FileManager.default.fileExists(atPath: kubeconfigPath) }
    case .replicated: try startReplicas()
    case .hosts: try await startHosts()
    case .upstream: try await startUpstream()
    case .upstreamAPIServer: try startUpstreamAPIServer()
    case .upstreamReplicated: try await startUpstreamReplicas()
    }
    controlPlaneProcesses = namedProcesses.map(\.pid) + (upstream?.processes ?? [])
  }

  /// Writes `cluster.conf` for three servers behind an endpoint, and returns its path.
  private func describeReplicas(host: (_ id: Int) -> String = { _ in "127.0.0.1" }) throws -> String
  {
    let ports = try EtcdCluster.freePorts(7)
    serverPorts = Array(ports[4...])
    let servers = (1...3).map { id in
      let (peer, api) = ("\(host(id)):\(ports[id])", "\(host(id)):\(ports[id + 3])")
      return "  - {id: \(id), peerAddress: \"\(peer)\", apiAddress: \"\(api)\"}"
    }
    let file = directory + "/cluster.conf"
    try """
    name: bench
    servers:
    \(servers.joined(separator: "\n"))
    endpointAddress: "127.0.0.1:\(ports[0])"
    podRange: 10.224.0.0/11
    serviceRange: 10.98.0.0/16
    nodeNetwork: 172.29.68.0/24
    nodes: []

    """.write(toFile: file, atomically: true, encoding: .utf8)
    return file
  }

  /// Writes the configuration and the certificates of three servers behind an endpoint.
  private func configureReplicas() throws -> (file: String, pki: ClusterPKI) {
    let file = try describeReplicas()
    let home = TaffrailHome(path: directory + "/home")
    try home.prepare()
    kubeconfigPath = home.kubeconfig
    return (
      file, try ClusterPKI.ensure(configuration: ClusterConfiguration.load(path: file), home: home)
    )
  }

  private func startReplicas() throws {
    let file = try configureReplicas().file
    for id in 1...3 { try startServer(id) }
    try spawn("endpoint", [binary, "endpoint", "--config", file])
  }

  /// The servers run without their supervisors, so that a killed one stays down.
  private func startHosts() async throws {
    let file = try describeReplicas { "127.0.0.\(10 + $0)" }
    hostHomes = try await LoopbackHosts(binary: binary, directory: directory)
      .enroll(ClusterConfiguration.load(path: file))
    kubeconfigPath = TaffrailHome(path: directory + "/home").kubeconfig
    for id in 1...3 { try startServer(id) }
    try spawn("endpoint", [binary, "endpoint", "--config", file], home: directory + "/endpoint")
  }

  private func startServer(_ id: Int) throws {
    let file = hostHomes[id].map { TaffrailHome(path: $0).hostFile } ?? directory + "/cluster.conf"
    try spawn(
      "server-\(id)", [binary, "server", "--config", file, "--id", String(id)], home: hostHomes[id])
  }

  private func startUpstream() async throws {
    upstream = try await KubeAPIServer.start(folder: directory)
    try startUpstreamControllers(electsLeader: false)
  }

  private func startUpstreamAPIServer() throws {
    let port = try EtcdCluster.freePorts(1)[0]
    let pki = try StandalonePKI.ensure(directory: directory + "/pki", hosts: [])
    try pki.kubeconfig(server: "https://127.0.0.1:\(port)").write(to: kubeconfigPath)
    try startKubeAPIServers(
      [(port, pki.api)], clientCA: pki.authority, serviceAccountKeys: pki.serviceAccountKeys)
  }

  private func startUpstreamReplicas() async throws {
    let (file, pki) = try configureReplicas()
    try startKubeAPIServers(
      Array(zip(serverPorts, pki.servers.map(\.api))), clientCA: pki.authority,
      serviceAccountKeys: pki.serviceAccountKeys)
    try spawn("endpoint", [binary, "endpoint", "--config", file])
    // kube-controller-manager exits if the API takes long to start.
    try await waitForServers()
    try startUpstreamControllers(electsLeader: true)
  }

  /// Starts the servers on a new etcd with as many members.
  private func startKubeAPIServers(
    _ servers: [(Int, Credential)], clientCA: String, serviceAccountKeys: ServiceAccountKeys
  ) throws {
    try serviceAccountKeys.complete()
    let etcd = try EtcdCluster(
      binary: EtcdCluster.binary(), folder: directory + "/etcd", servers: servers.count)
    self.etcd = etcd
    for (offset, (port, serving)) in servers.enumerated() {
      let arguments = KubeAPIServer.arguments(
        port: port, etcd: etcd, serving: serving, clientCA: clientCA,
        serviceAccountKeys: serviceAccountKeys)
      try spawn("kube-apiserver-\(offset + 1)", ["kube-apiserver"] + arguments)
    }
  }

  /// Waits until every API server behind the endpoint is ready.
  func waitForServers() async throws {
    var configuration = try KubeConfiguration.load(path: kubeconfigPath)
    for port in serverPorts {
      configuration.port = port
      let client = try HTTPSClient(
        configuration: configuration,
        options: .init(
          userAgent: "taffrail-bench", requestTimeoutSeconds: 5, retryBudgetMilliseconds: 0))
      defer { client.shutDown() }
      try await wait(for: "the API server on port \(port)") {
        (try? await client.raw(method: "GET", path: "/readyz").status) == 200
      }
    }
  }

  private func startUpstreamControllers(electsLeader: Bool) throws {
    for name in ["kube-controller-manager", "kube-scheduler"] {
      try spawn(
        name,
        [
          name, "--kubeconfig", kubeconfigPath, "--leader-elect=\(electsLeader)", "--secure-port=0",
          "--kube-api-qps=10000", "--kube-api-burst=10000",
        ])
    }
  }

  func spawn(_ name: String, _ command: [String], home: String? = nil) throws {
    let options = ChildProcess.Options(
      output: .appended(toFile: "\(directory)/\(name).log"),
      environment: ["TAFFRAIL_HOME": home ?? directory + "/home"])
    children.append((name, try ChildProcess.start(command, options)))
  }

  private func stop() {
    for child in children.reversed() { child.process.killAndWait() }
    upstream?.stop()
    etcd?.stop()
    try? FileManager.default.removeItem(atPath: directory)
  }
}
