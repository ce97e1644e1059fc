import EtcdStore

/// Measures the controllers and the scheduler on hollow nodes. Each scenario gets a new cluster.
public struct ClusterBench: Sendable {
  public enum Scenario: String, Sendable, CaseIterable {
    case small
    case medium
    case spread
    case antiAffinity = "anti-affinity"
    case large
    case memory
    case envelope
    case proxy
  }

  /// The memory per pod of three servers together that `memory` is compared with, in kB.
  private static let targetKilobytesPerPod: Double = 28

  public var scenarios: Set<Scenario> = []
  /// The node counts of the scenarios. `spread` and `anti-affinity` use the medium one, `envelope`
  /// the large one.
  public var nodes: (small: Int, medium: Int, large: Int) = (100, 1_000, 5_000)
  public var workload: BenchWorkload = BenchWorkload(deployments: 100, replicas: 50)
  /// The workload of `spread` and `anti-affinity`.
  public var constrainedWorkload: BenchWorkload = BenchWorkload(deployments: 10, replicas: 200)
  /// The pod count of `memory`, which runs on the medium number of nodes.
  public var memoryPods: Int = 15_000
  /// The pod counts of `envelope`; the last is compared with the first.
  public var envelopePods: [Int] = [15_000, 150_000]
  /// The Service counts of `proxy`; the last is compared with the first.
  public var services: [Int] = [500, 5_000]
  /// The scenarios that also run on Kubernetes.
  public var upstreamScenarios: Set<Scenario> = []

  public private(set) var report: BenchReport = BenchReport()
  private var rates: [Scenario: Double] = [:]
  private var upstreamRates: [Scenario: Double] = [:]
  /// Costs per pod by name, for each size of the envelope.
  private var envelopes: [[(name: String, value: Double)]] = []
  /// The CPU time of a change, for each number of Services.
  private var proxyCosts: [Double] = []
  private var memory: (kilobytesPerPod: Double, steady: Double, peak: Double)?
  private var turnedNotReady: Int?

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
    if !upstreamScenarios.isEmpty,
      let missing = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
        .first(where: { EtcdCluster.program($0) == nil })
    {
      throw HollowCluster.Failure(
        description: "\(missing) is not in PATH; install it, or omit --upstream")
    }
    for scenario in Scenario.allCases where scenarios.contains(scenario) {
      switch scenario {
      case .memory: try await runMemory()
      case .envelope: for pods in envelopePods { try await runEnvelope(pods: pods) }
      case .proxy: for count in services { try runProxy(services: count) }
      case .small, .medium, .spread, .antiAffinity, .large:
        rates[scenario] = try await runRollout(scenario, on: .standalone)
        if upstreamScenarios.contains(scenario) {
          upstreamRates[scenario] = try await runRollout(scenario, on: .upstream)
        }
      }
    }
  }

  /// The ratios for which both measurements were made.
  public var targets: [BenchTarget] {
    var targets: [BenchTarget] = []
    func add(_ name: String, _ value: Double?, over base: Double?, _ bound: BenchTarget.Bound) {
      guard let value, let base, base > 0 else { return }
      targets.append(BenchTarget(name: name, value: value / base, bound: bound))
    }
    add(
      "rate at \(nodes.large) / at \(nodes.small) nodes", rates[.large], over: rates[.small],
      .atLeast(0.6))
    add(
      "rate at \(nodes.medium) nodes / upstream", rates[.medium], over: upstreamRates[.medium],
      .atLeast(10))
    for scenario in [Scenario.spread, .antiAffinity] {
      add("\(scenario.rawValue) / plain rate", rates[scenario], over: rates[.medium], .atLeast(0.5))
    }
    add(
      "memory of three servers, kB per pod", memory?.kilobytesPerPod, over: 1,
      .atMost(Self.targetKilobytesPerPod))
    add("rolling update, peak / steady memory", memory?.peak, over: memory?.steady, .atMost(1.3))
    if envelopes.count > 1 {
      let sizes = "\(envelopePods[envelopes.count - 1]) / \(envelopePods[0]) pods"
      for (first, last) in zip(envelopes[0], envelopes[envelopes.count - 1]) {
        add("\(first.name) per pod, \(sizes)", last.value, over: first.value, .atMost(1.5))
      }
    }
    if proxyCosts.count > 1 {
      add(
        "CPU per change, \(services[proxyCosts.count - 1]) / \(services[0]) Services",
        proxyCosts.last, over: proxyCosts.first, .atMost(1.5))
    }
    add("nodes turned NotReady", turnedNotReady.map(Double.init), over: 1, .atMost(0))
    return targets
  }

  /// Returns the pods per second from apply to Ready.
  private mutating func runRollout(
    _ scenario: Scenario, on controlPlane: HollowCluster.ControlPlane
  ) async throws -> Double {
    var workload = workload
    let count = scenario == .small ? nodes.small : scenario == .large ? nodes.large : nodes.medium
    var name = "\(count) nodes"
    if scenario == .spread || scenario == .antiAffinity {
      workload = constrainedWorkload
      workload.placement = scenario == .spread ? .spread : .antiAffinity
      name += ", \(scenario.rawValue)"
    }
    let part = controlPlane == .upstream ? BenchReport.kubernetesPart : BenchReport.clusterPart
    let (result, notReady) = try await drive(workload, on: controlPlane, nodes: count, as: name) {
      try await $0.create()
    }
    let pods = Double(workload.pods)
    progress("\(Int(pods / result.seconds)) pods/s")
    report.add(part, name, pods / result.seconds, "pods/s")
    report.add(part, "\(name): control plane CPU", result.cpuSeconds * 1e3 / pods, "ms/pod")
    report.add(part, "\(name): turned NotReady", Double(notReady), "nodes")
    return pods / result.seconds
  }

  /// Returns Deployments of the usual size with at most `pods` pods in total.
  private func workload(pods: Int) -> BenchWorkload {
    let replicas = min(pods, workload.replicas)
    return BenchWorkload(deployments: pods / replicas, replicas: replicas)
  }

  private mutating func runMemory() async throws {
    let workload = workload(pods: memoryPods)
    let name = "\(workload.pods) pods"
    let ((empty, created, steady, peak), _) = try await drive(
      workload, on: .replicated, nodes: nodes.medium, as: "\(nodes.medium) nodes, \(name)"
    ) { driver in
      let processes = driver.cluster.controlPlaneProcesses
      @Sendable func megabytes() -> Double { ProcessFigures.of(processes).residentMegabytes }
      let empty = megabytes()
      let create = try await driver.create()
      let created = megabytes()
      driver.progress("up after \(create); memory grew by \(Int(created - empty)) MB")
      // Lets the servers write their remaining Events and release freed memory.
      try await Task.sleep(for: .milliseconds(min(workload.pods, 10_000)))
      let steady = megabytes()
      let sampling = Task {
        var peak = steady
        while !Task.isCancelled {
          try? await Task.sleep(for: .milliseconds(100))
          peak = max(peak, megabytes())
        }
        return peak
      }
      defer { sampling.cancel() }
      let update = try await driver.update()
      driver.progress("updated after \(update)")
      sampling.cancel()
      return (empty, created, steady, await sampling.value)
    }
    let perPod = (created - empty) * 1e3 / Double(workload.pods)
    report.add("memory", "\(name): all servers", perPod, "kB/pod")
    for (phase, megabytes) in [
      ("before the pods", empty), ("after their creation", created), ("steady state", steady),
      ("peak of a rolling update", peak),
    ] {
      report.add("memory", "\(name): \(phase)", megabytes, "MB")
    }
    memory = (perPod, steady, peak)
  }

  private mutating func runEnvelope(pods: Int) async throws {
    let workload = workload(pods: pods)
    let name = "\(workload.pods) pods"
    let ((phases, megabytes), notReady) = try await drive(
      workload, on: .replicated, nodes: nodes.large, as: "\(nodes.large) nodes, \(name)"
    ) { driver in
      func memory() -> Double {
        ProcessFigures.of(driver.cluster.controlPlaneProcesses).residentMegabytes
      }
      let before = memory()
      let create = try await driver.create()
      let growth = memory() - before
      driver.progress("up after \(create); memory grew by \(Int(growth)) MB")
      let update = try await driver.update()
      driver.progress("updated after \(update)")
      let delete = try await driver.delete()
      driver.progress("deleted after \(delete)")
      return ([("up", create), ("update", update), ("delete", delete)], growth)
    }
    let scale = 1e3 / Double(workload.pods)
    for (phase, result) in phases {
      report.add("envelope", "\(name): \(phase)", result.seconds * scale, "ms/pod")
      report.add("envelope", "\(name): \(phase), CPU", result.cpuSeconds * scale, "ms/pod")
    }
    report.add("envelope", "\(name): memory of all servers", megabytes * scale, "kB/pod")
    report.add("envelope", "\(name): turned NotReady", Double(notReady), "nodes")
    envelopes.append(
      phases.map { ("\($0) time", $1.seconds * scale) } + [("memory", megabytes * scale)])
  }

  private mutating func runProxy(services: Int) throws {
    progress("service proxy: \(services) Services")
    let rows = try ServiceProxyBench.run(binary: binary, services: services).rows
    for row in rows { report.add(row.part, row.name, row.value, row.unit) }
    proxyCosts.append(rows.last?.value ?? 0)
  }

  private mutating func drive<Result>(
    _ workload: BenchWorkload, on controlPlane: HollowCluster.ControlPlane, nodes: Int,
    as name: String, _ body: (WorkloadDriver) async throws -> Result
  ) async throws -> (Result, turnedNotReady: Int) {
    let label = controlPlane == .upstream ? "Kubernetes, \(name)" : name
    progress("\(label): starting the cluster")
    let (result, notReady) = try await HollowCluster.run(
      controlPlane, nodes: nodes, binary: binary, directory: directory
    ) { [progress] cluster, client, readiness in
      progress("\(label): \(workload.deployments) Deployments of \(workload.replicas)")
      let driver = WorkloadDriver(
        cluster: cluster, client: client, workload: workload, progress: progress)
      return (try await body(driver), readiness.turnedNotReady)
    }
    progress("\(label): \(notReady) nodes turned NotReady")
    if controlPlane != .upstream { turnedNotReady = (turnedNotReady ?? 0) + notReady }
    return (result, notReady)
  }
}
