import ChildProcesses
import ClusterConfiguration
import EtcdStore
import Foundation
import KubernetesClient

/// Compares two `KUBEBUILDER_ASSETS` directories: Taffrail's and upstream's.
public struct EnvtestBench: Sendable {
  /// envtest's interval between health checks, which is part of the start time that users see.
  private static let pollInterval: Duration = .milliseconds(100)

  private let assets: [(part: String, directory: String)]
  private let scratch: String
  private let runs: Int
  private let suite: [String]

  /// - Parameter suite: A command that runs an envtest suite; empty to measure only the start.
  public init(assets: String, upstream: String, scratch: String, runs: Int, suite: [String]) {
    self.assets = [(BenchReport.serverPart, assets), (BenchReport.kubeAPIServerPart, upstream)]
    self.scratch = scratch
    self.runs = runs
    self.suite = suite
  }

  /// Alternates between the directories, and reports medians.
  public func run(progress: (String) -> Void) async throws -> BenchReport {
    let keys = try StandalonePKI.ensure(directory: scratch + "/pki", hosts: [])
    try keys.serviceAccountKeys.complete()
    var starts: [String: [Duration]] = [:]
    var suites: [String: [Duration]] = [:]
    for run in 1...runs {
      for (part, directory) in assets {
        progress("\(part): run \(run) of \(runs)")
        starts[part, default: []].append(try await startTime(of: directory, keys: keys))
        if !suite.isEmpty { suites[part, default: []].append(try await suiteTime(with: directory)) }
      }
    }
    var report = BenchReport()
    for (part, _) in assets {
      for (name, times) in [("envtest start", starts), ("envtest suite", suites)] {
        guard let sorted = times[part]?.sorted() else { continue }
        report.add(part, name, Double(nanoseconds(sorted[sorted.count / 2])) / 1e6, "ms")
      }
    }
    return report
  }

  private func suiteTime(with directory: String) async throws -> Duration {
    let start = ContinuousClock.now
    let result = try await OwnThread.value { [suite] in
      try ChildProcess.run(
        suite, joinsErrors: true, .init(environment: ["KUBEBUILDER_ASSETS": directory]))
    }
    guard result.exit.status == 0 else {
      throw EtcdCluster.Failure(
        description: "the suite failed with \(directory):\n\(result.outputText.suffix(2_000))")
    }
    return ContinuousClock.now - start
  }

  /// Starts both programs with the steps and flags of envtest, until the default namespace exists.
  private func startTime(of directory: String, keys: StandalonePKI) async throws -> Duration {
    let data = scratch + "/data"
    var processes: [ChildProcess] = []
    defer {
      for process in processes.reversed() { process.killAndWait() }
      try? FileManager.default.removeItem(atPath: data)
    }
    let ports = try EtcdCluster.freePorts(3)
    let (etcdURL, apiURL) = ("http://127.0.0.1:\(ports[0])", "https://127.0.0.1:\(ports[1])")
    try keys.kubeconfig(server: apiURL).write(to: scratch + "/kubeconfig")
    let options = HTTPSClient.Options(
      userAgent: "taffrail-bench", requestTimeoutSeconds: 20, retryBudgetMilliseconds: 0)
    let etcd = try HTTPSClient(configuration: KubeConfiguration(server: etcdURL), options: options)
    let api = try HTTPSClient(
      configuration: KubeConfiguration.load(path: scratch + "/kubeconfig"), options: options)
    defer { for client in [etcd, api] { client.shutDown() } }

    let start = ContinuousClock.now
    let etcdHelp = try ChildProcess.run(["\(directory)/etcd", "--help"], joinsErrors: true)
    processes.append(
      try ChildProcess.start(
        [
          "\(directory)/etcd", "--data-dir=\(data)", "--listen-client-urls=\(etcdURL)",
          "--advertise-client-urls=\(etcdURL)", "--listen-peer-urls=http://127.0.0.1:\(ports[2])",
        ] + (etcdHelp.outputText.contains("--unsafe-no-fsync") ? ["--unsafe-no-fsync=true"] : [])))
    try await wait(for: "/health", at: etcd, of: processes[0])
    _ = try ChildProcess.run(["\(directory)/kube-apiserver", "--help"], joinsErrors: true)
    processes.append(
      try ChildProcess.start([
        "\(directory)/kube-apiserver", "--etcd-servers=\(etcdURL)", "--bind-address=127.0.0.1",
        "--secure-port=\(ports[1])", "--tls-cert-file=\(keys.api.certificate)",
        "--tls-private-key-file=\(keys.api.key)", "--client-ca-file=\(keys.authority)",
        "--authorization-mode=RBAC", "--allow-privileged=true",
        "--disable-admission-plugins=ServiceAccount", "--service-cluster-ip-range=10.0.0.0/24",
        "--service-account-issuer=\(apiURL)/",
        "--service-account-key-file=\(keys.serviceAccountKeys.publicPath)",
        "--service-account-signing-key-file=\(keys.serviceAccountKeys.path)",
      ]))
    try await wait(for: "/healthz", at: api, of: processes[1])
    try await wait(for: "/api/v1/namespaces/default", at: api, of: processes[1])
    return ContinuousClock.now - start
  }

  private func wait(for path: String, at client: HTTPSClient, of process: ChildProcess) async throws
  {
    let deadline = ContinuousClock.now + .seconds(60)
    while (try? await client.raw(method: "GET", path: path).status) != 200 {
      guard process.isRunning, ContinuousClock.now < deadline else {
        throw EtcdCluster.Failure(description: "an asset did not start to serve \(path)")
      }
      try await Task.sleep(for: Self.pollInterval)
    }
  }
}
