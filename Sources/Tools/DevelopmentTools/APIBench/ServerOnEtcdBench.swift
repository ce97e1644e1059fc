import EtcdStore

/// Measures one server on a single etcd member, set up as `KubeAPIServerBench` sets up its own.
///
/// Each of the two starts with an empty etcd, so that neither pays for the other's history.
public struct ServerOnEtcdBench: Sendable {
  public var binary: String
  public var directory: String
  public var pods: Int
  public var connections: Int
  public var options: APIBench.Options = APIBench.Options()

  public init(binary: String, directory: String, pods: Int, connections: Int) {
    self.binary = binary
    self.directory = directory
    self.pods = pods
    self.connections = connections
  }

  public func run(into report: inout BenchReport, progress: @escaping @Sendable (String) -> Void)
    async throws
  {
    let part = BenchReport.serverOnEtcdPart
    progress("\(part): starting")
    let etcd = try EtcdCluster(
      binary: EtcdCluster.binary(), folder: directory + "/etcd", servers: 1)
    defer { etcd.stop() }
    let server = try await BenchedServer.start(
      binary: binary, data: directory + "/server", arguments: ["--etcd-servers", etcd.urls[0]])
    defer { server.stop() }
    var bench = APIBench(
      part: part, kubeconfig: server.kubeconfig,
      servers: [(server.kubeconfig.host, server.kubeconfig.port)],
      processes: [[server.pid] + etcd.processes], pods: pods, connections: connections)
    bench.options = options
    try await bench.run(into: &report, progress: progress)
  }
}
