import ClusterTools
import EtcdStore
import Foundation
import KubernetesClient
import KubernetesCore
import Synchronization

/// Compares the creation of distinct pods on Taffrail and on Kubernetes, with one and three servers.
///
/// Each round starts every set-up in turn on empty data, so only one runs at a time. All get the
/// same client and pods, and keep their default admission and durability. The pods name a scheduler
/// that does not exist, so schedulers and controllers watch them but write nothing.
public struct WriteBench: Sendable {
  public enum Setup: String, Sendable, CaseIterable {
    case one
    case oneUpstream = "one-upstream"
    case three
    case threeUpstream = "three-upstream"

    fileprivate var controlPlane: HollowCluster.ControlPlane {
      switch self {
      case .one: .apiServer
      case .oneUpstream: .upstreamAPIServer
      case .three: .replicated
      case .threeUpstream: .upstreamReplicated
      }
    }

    fileprivate var part: String {
      switch self {
      case .one: BenchReport.serverPart
      case .oneUpstream: BenchReport.kubeAPIServerPart
      case .three: BenchReport.threeServersPart
      case .threeUpstream: BenchReport.threeKubeAPIServersPart
      }
    }

    fileprivate var programs: [String] {
      switch self {
      case .one, .three: []
      case .oneUpstream: ["etcd", "kube-apiserver"]
      case .threeUpstream: ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
      }
    }
  }

  private struct Round: Sendable {
    var latency: LatencySummary
    /// Microseconds of CPU per create, in the same order in every round of a set-up.
    var cpu: [(process: String, microseconds: Double)]
    var webhookConnections: Int = 0
  }

  public var setups: Set<Setup> = Set(Setup.allCases)
  public var rounds: Int = 3
  /// The duration of a measurement. Its warm-up takes half as long.
  public var seconds: Double = 5
  /// Concurrent requests, each on its own connection.
  public var clients: Int = 32
  /// Whether every create passes a `BenchWebhook`.
  public var usesWebhook: Bool = false

  private var results: [Setup: [Round]] = [:]
  private let binary: String
  private let directory: String
  private let progress: @Sendable (String) -> Void

  /// - Parameter directory: Created and removed for each cluster.
  public init(binary: String, directory: String, progress: @escaping @Sendable (String) -> Void) {
    self.binary = binary
    self.directory = directory
    self.progress = progress
  }

  /// After a failure, `report` and `targets` hold the results so far.
  public mutating func run() async throws {
    let ordered = Setup.allCases.filter(setups.contains)
    if let missing = ordered.flatMap(\.programs).first(where: { EtcdCluster.program($0) == nil }) {
      throw HollowCluster.Failure(
        description: "\(missing) is not in PATH; install it, or pass --setups one,three")
    }
    for round in 0..<rounds {
      for setup in round.isMultiple(of: 2) ? ordered : ordered.reversed() {
        let result = try await measure(setup)
        progress("round \(round + 1), \(setup.part): \(figure(result.latency.perSecond)) creates/s")
        results[setup, default: []].append(result)
      }
    }
  }

  /// The medians of the rounds.
  public var report: BenchReport {
    var report = BenchReport()
    for setup in Setup.allCases {
      guard let rounds = results[setup], let first = rounds.first else { continue }
      func add(_ name: String, _ unit: String, _ value: (Round) -> Double) {
        report.add(setup.part, name, LatencySummary.median(rounds.map(value)), unit)
      }
      let name = "create distinct pods\(route), \(clients) clients"
      add(name, "requests/s") { $0.latency.perSecond }
      add("\(name), p50", "ms") { $0.latency.p50Milliseconds }
      add("\(name), p99", "ms") { $0.latency.p99Milliseconds }
      if usesWebhook {
        add("connections to the webhook", "connections") { Double($0.webhookConnections) }
      }
      for (index, cpu) in first.cpu.enumerated() {
        add("CPU of \(cpu.process)", "µs/create") { $0.cpu[index].microseconds }
      }
    }
    return report
  }

  /// The ratios for which both set-ups ran.
  public var targets: [BenchTarget] {
    [(Setup.one, Setup.oneUpstream), (.three, .threeUpstream)].compactMap { own, peer in
      guard let rate = rate(of: own), let base = self.rate(of: peer), base > 0 else { return nil }
      return BenchTarget(
        name: "creates\(route), \(own.part) / upstream", value: rate / base,
        bound: .atLeast(usesWebhook ? 3 : 5))
    }
  }

  private var route: String { usesWebhook ? " through a webhook" : "" }

  private func rate(of setup: Setup) -> Double? {
    results[setup].map { LatencySummary.median($0.map(\.latency.perSecond)) }
  }

  private func measure(_ setup: Setup) async throws -> Round {
    try await HollowCluster.run(setup.controlPlane, nodes: 0, binary: binary, directory: directory)
    { cluster, client, _ in
      try await prepare(cluster, client)
      let webhook = usesWebhook ? try await BenchWebhook(directory: directory + "/webhook") : nil
      defer { webhook?.close() }
      if let webhook {
        _ = try await client.create(
          GroupVersionResource(
            group: "admissionregistration.k8s.io", resource: "validatingwebhookconfigurations"),
          namespace: nil, object: webhook.configuration)
      }
      let kubeconfig = try KubeConfiguration.load(path: cluster.kubeconfigPath)
      let generator = try LoadGenerator(
        kubeconfig: kubeconfig, servers: [(kubeconfig.host, kubeconfig.port)])
      do {
        let round = try await createPods(setup, cluster, generator.connect(clients), webhook)
        await generator.shutDown()
        return round
      } catch {
        await generator.shutDown()
        try cluster.checkProcesses()
        throw error
      }
    }
  }

  /// Waits until all components run and the default namespace admits pods.
  private func prepare(_ cluster: HollowCluster, _ client: HTTPSClient) async throws {
    func exists(_ resource: GroupVersionResource, _ namespace: String?, _ name: String) async
      -> Bool
    {
      (try? await client.get(resource, namespace: namespace, name: name)) != nil
    }
    try await cluster.waitForServers()
    let hasControllers = !cluster.serverPorts.isEmpty
    try await cluster.wait(for: "the default ServiceAccount") {
      if !hasControllers {
        _ = try? await client.create(
          .serviceAccounts, namespace: "default",
          object: ["apiVersion": "v1", "kind": "ServiceAccount", "metadata": ["name": "default"]])
      }
      return await exists(.serviceAccounts, "default", "default")
    }
    guard hasControllers else { return }
    try await cluster.wait(for: "the scheduler") {
      await exists(.leases, "kube-system", "kube-scheduler")
    }
    // The endpoint spreads connections evenly once its health checks have passed.
    try await Task.sleep(for: .seconds(1))
  }

  private func createPods(
    _ setup: Setup, _ cluster: HollowCluster, _ connections: LoadGenerator.Connections,
    _ webhook: BenchWebhook?
  ) async throws -> Round {
    let objects = BenchObjects(namespace: "default")
    func create(from first: Int, seconds: Double) async throws -> LatencySummary {
      try await connections.run(workers: clients, count: .max, seconds: seconds, status: 201) {
        objects.unlikePod(first + $0)
      }.latency
    }
    let warmUp = try await create(from: 0, seconds: seconds / 2)
    let processes = cluster.namedProcesses
    progress(
      "\(setup.part): measuring "
        + processes.map { "\($0.name) (\($0.pid))" }.joined(separator: ", "))
    let meters: [(String, CPUMeter)] =
      [("the control plane", CPUMeter(processes.map(\.pid)))]
      + processes.map { ($0.name, CPUMeter([$0.pid])) }
      + [("the load generator", CPUMeter([getpid()]))]
    webhook?.counts.reviews.store(0, ordering: .relaxed)
    let latency = try await create(from: warmUp.count, seconds: seconds)
    let cpu = meters.map { ($0, $1.serverSeconds * 1e6 / Double(latency.count)) }
    try await connections.close()
    if let reviews = webhook?.counts.reviews.load(ordering: .relaxed), reviews < latency.count {
      throw HollowCluster.Failure(
        description: "the webhook saw \(reviews) of \(latency.count) creates; raise --seconds, so "
          + "that the servers load its configuration during the warm-up")
    }
    return Round(
      latency: latency, cpu: cpu,
      webhookConnections: webhook?.counts.connections.load(ordering: .relaxed) ?? 0)
  }
}
