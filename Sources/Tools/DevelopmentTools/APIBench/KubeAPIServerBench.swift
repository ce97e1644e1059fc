import ChildProcesses
import ClusterConfiguration
import EtcdStore
import Foundation
import KubernetesClient

/// Measures a kube-apiserver with one etcd, as `APIBench` measures servers of this program, in the
/// same run on the same machine.
public struct KubeAPIServerBench: Sendable {
  public var folder: String
  public var pods: Int
  public var connections: Int
  public var options: APIBench.Options = APIBench.Options()

  /// It lists and sends events at a tenth of the rate and less.
  private static let patience = 10

  public init(folder: String, pods: Int, connections: Int) {
    self.folder = folder
    self.pods = pods
    self.connections = connections
  }

  public func run(into report: inout BenchReport, progress: @escaping @Sendable (String) -> Void)
    async throws
  {
    let part = BenchReport.kubeAPIServerPart
    progress("\(part): starting")
    let server = try await KubeAPIServer.start(folder: folder)
    defer { server.stop() }
    report.add(part, "start to ready, empty", server.readyMilliseconds, "ms")
    var bench = APIBench(
      part: part, kubeconfig: server.kubeconfig, servers: [(server.host, server.port)],
      processes: [server.processes], pods: pods, connections: connections)
    bench.patience = Self.patience
    bench.options = options
    try await bench.run(into: &report, progress: progress)
  }
}

/// A kube-apiserver and its etcd on the loopback interface, in a folder that goes with them.
final class KubeAPIServer {
  let kubeconfig: KubeConfiguration
  let host = "127.0.0.1"
  let port: Int
  /// From the start of etcd to an answer of 200 at `/readyz`.
  private(set) var readyMilliseconds = 0.0

  private let etcd: EtcdCluster
  private let server: ChildProcess

  var processes: [Int32] { [server.pid] + etcd.processes }

  static func start(folder: String) async throws -> KubeAPIServer {
    guard let binary = EtcdCluster.program("kube-apiserver") else {
      throw EtcdCluster.Failure(description: "kube-apiserver is not in PATH; install it, or omit --kube-apiserver")
    }
    let keys = try StandalonePKI.ensure(directory: folder + "/pki", hosts: [])
    try keys.serviceAccountKeys.complete()
    let start = ContinuousClock.now
    let etcd = try EtcdCluster(
      binary: EtcdCluster.binary(), folder: folder + "/etcd", servers: 1)
    do {
      let started = try KubeAPIServer(binary: binary, keys: keys, folder: folder, etcd: etcd)
      do { try await started.waitUntilReady(since: start) } catch {
        started.stopServer()
        throw error
      }
      return started
    } catch {
      etcd.stop()
      throw error
    }
  }

  /// As it is by default, but for what measurements of ours leave out too: service accounts, which
  /// a controller would have to make.
  private init(binary: String, keys: StandalonePKI, folder: String, etcd: EtcdCluster) throws {
    guard let port = try EtcdCluster.freePorts(1).first else {
      throw EtcdCluster.Failure(description: "no free port on 127.0.0.1")
    }
    self.port = port
    self.etcd = etcd
    let path = folder + "/kubeconfig"
    try keys.kubeconfig(server: "https://127.0.0.1:\(port)").write(to: path)
    kubeconfig = try KubeConfiguration.load(path: path)
    server = try ChildProcess.start(
      [binary]
        + Self.arguments(
          port: port, etcd: etcd, serving: keys.api, clientCA: keys.authority,
          serviceAccountKeys: keys.serviceAccountKeys)
        + ["--disable-admission-plugins", "ServiceAccount"])
  }

  /// The flags that a kube-apiserver needs on loopback, with Node and RBAC authorization.
  static func arguments(
    port: Int, etcd: EtcdCluster, serving: Credential, clientCA: String,
    serviceAccountKeys: ServiceAccountKeys
  ) -> [String] {
    [
      "--etcd-servers", etcd.urls.joined(separator: ","),
      "--bind-address", "127.0.0.1", "--advertise-address", "127.0.0.1",
      "--secure-port", String(port), "--endpoint-reconciler-type", "none",
      "--tls-cert-file", serving.certificate, "--tls-private-key-file", serving.key,
      "--client-ca-file", clientCA, "--authorization-mode", "Node,RBAC",
      "--service-account-issuer", "https://kubernetes.default.svc",
      "--service-account-key-file", serviceAccountKeys.publicPath,
      "--service-account-signing-key-file", serviceAccountKeys.path,
      "--service-cluster-ip-range", "10.96.0.0/16",
    ]
  }

  private func waitUntilReady(since start: ContinuousClock.Instant) async throws {
    let client = try HTTPSClient(
      configuration: kubeconfig,
      options: .init(
        userAgent: "taffrail-bench", requestTimeoutSeconds: 5, retryBudgetMilliseconds: 0))
    defer { client.shutDown() }
    while (try? await client.raw(method: "GET", path: "/readyz").status) != 200 {
      guard server.isRunning, ContinuousClock.now < start + .seconds(60) else {
        throw EtcdCluster.Failure(description: "kube-apiserver did not become ready")
      }
      try await Task.sleep(for: .milliseconds(5))
    }
    readyMilliseconds = Double(nanoseconds(ContinuousClock.now - start)) / 1e6
  }

  func stop() {
    stopServer()
    etcd.stop()
  }

  private func stopServer() {
    server.signal(SIGKILL)
    server.wait()
  }
}
