import ChildProcesses
import ClusterConfiguration
import ClusterMessages
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import PodNetwork
import Supervision

/// Starts the cluster of a configuration and waits until it serves.
public struct ClusterStart: Sendable {
  static let readySeconds = 90
  static let nodeSeconds = 120
  /// After `crashSeconds` without a server that ran for `stableSeconds`, waiting is in vain.
  static let crashSeconds = 15
  static let stableSeconds = 5
  /// So long the last servers may take once the cluster serves, until they are named.
  static let lateSeconds = 3

  let configuration: ClusterConfiguration
  let home: TaffrailHome
  let progress: ProgressReport
  let executable: String

  public init(
    configuration: ClusterConfiguration, home: TaffrailHome,
    progress: ProgressReport = ProgressReport(), executable: String = Supervisor.ownExecutable()
  ) {
    self.configuration = configuration
    self.home = home
    self.progress = progress
    self.executable = executable
  }

  /// Harmless when the cluster runs already. `images`: a folder of image archives for the nodes.
  ///
  /// - Parameter isProbed: Whether the caller has found that containers can run.
  /// - Returns: Whether the configured nodes were replaced by hollow ones.
  /// - Throws: an error that says what is wrong and where to look.
  @discardableResult
  public func run(images: String?, isProbed: Bool = false) async throws -> Bool {
    let fallback = HollowFallback(home: home)
    let obstacle = configuration.nodes.isEmpty || isProbed ? nil : try await fallback.reason()
    let runsContainers = obstacle == nil && !configuration.nodes.isEmpty
    let running = ProcessIdentity.running(pidFile: home.pidFile("supervisor"))
    if let obstacle, running == nil {
      try fallback.checkNoVolumes(of: configuration, reason: obstacle)
    }
    for warning in configuration.warnings { progress.note(warning) }
    let plan = ClusterPlan(
      configuration: configuration, home: home,
      pki: ClusterPKI.layout(configuration: configuration, home: home), executable: executable,
      runsContainers: runsContainers)
    for warning in try plan.checkNodes() { progress.note("warning: \(warning)") }
    if runsContainers, !plan.redirectsResolver, !plan.resolver.replacedServers.isEmpty {
      progress.note(
        "warning: nodes cannot reach the loopback nameserver of /etc/resolv.conf without built-in "
          + "DNS on IPv4, so image pulls cannot resolve names; use `taffrail images load`")
    }
    try await progress.step("Keys and certificates in \(home.path)") {
      try home.prepare()
      if running == nil { try fallback.record(reason: obstacle) }
      try ClusterPKI.ensure(configuration: configuration, home: home)
      if let images { try copyImages(from: images) }
    }
    if runsContainers {
      for warning in try await BuiltInImages.write(to: home.imagesFolder) { progress.note(warning) }
    }
    if let obstacle {
      progress.note(
        "This machine \(obstacle)\nUsing \(configuration.nodes.count) hollow nodes, which report "
          + "pod status without running containers.")
      for node in fallback.formerNodes(of: configuration) {
        progress.note("warning: node \(node) does not start, and its pods will be evicted")
      }
    }
    var started: Date?
    if let running {
      progress.note("The cluster is already running (supervisor \(running.pid)).")
      var loaded = try? ClusterConfiguration.load(path: home.runningConfiguration)
      // `cluster add` and `cluster remove` apply a change of the servers.
      loaded?.servers = configuration.servers
      if let loaded, Self.differs(configuration, from: loaded) {
        throw OperationError(
          "\(configuration.path) has changed since the cluster started, and the changes were not "
            + "applied; run `taffrail down` and `taffrail up`")
      }
    } else {
      try await check(runsContainers: runsContainers)
      started = Date()
      let count = configuration.servers.count
      try await progress.step("Starting \(count) \(count == 1 ? "server" : "servers")") {
        try await startSupervisor()
      }
    }
    let kubeConfiguration = try KubeConfiguration.load(path: home.kubeconfig).withoutImpersonation()
    let client = try HTTPSClient(
      configuration: kubeConfiguration,
      options: .init(userAgent: "taffrail-up", maximumConnections: 1, retryBudgetMilliseconds: 0))
    defer { client.shutDown() }
    try await progress.step("Waiting for the API at https://\(configuration.endpointAddress)") {
      try await waitForAPI(client)
    }
    if runsContainers {
      try await reportHostWarnings()
      try await waitForImages(isNewSupervisor: started != nil)
    }
    let expected = configuration.nodes.count + configuration.hollowNodes
    if expected > 0 {
      let ready = try await progress.step("Waiting for the nodes") {
        if runsContainers { try await waitForKubelets(client, reportingSince: started) }
        return try await waitForNodes(client, expected: expected, isHollow: obstacle != nil)
      }
      if ready < expected {
        progress.note("\(ready) of \(expected) nodes are Ready; the logs are in \(home.logsFolder)")
      }
    }
    // Nodes import the images directory only when they start.
    if let images, runsContainers, started == nil { try await importImages(from: images) }
    await nameMissingServers(kubeConfiguration)
    return obstacle != nil
  }

  /// Prints the settings of the host that keep pods from reaching the network.
  private func reportHostWarnings() async throws {
    let started = try? ClusterConfiguration.load(path: home.runningConfiguration)
    let networks = ClusterPlan.networks(configuration: started ?? configuration, home: home)
    for warning in try await HostNetwork(plans: networks).reconcile() { progress.note(warning) }
    if let warning = HostResolver().warning { progress.note(warning) }
  }

  static func differs(
    _ configuration: ClusterConfiguration, from started: ClusterConfiguration
  ) -> Bool {
    var started = started
    // The copy has a place of its own, and warnings begin with it.
    (started.path, started.warnings) = (configuration.path, configuration.warnings)
    return started != configuration
  }

  /// The cluster serves without a minority of its servers, but somebody should know.
  private func nameMissingServers(_ kubeConfiguration: KubeConfiguration) async {
    let deadline = ContinuousClock.now + .seconds(Self.lateSeconds)
    for server in configuration.servers {
      let client = try? HTTPSClient(
        configuration: kubeConfiguration.connecting(to: server.apiAddress),
        options: .init(
          userAgent: "taffrail-up", maximumConnections: 1, requestTimeoutSeconds: 2,
          retryBudgetMilliseconds: 0))
      guard let client else { continue }
      defer { client.shutDown() }
      let name = "server-\(server.id)"
      do {
        try await ReadinessWait(for: name, in: home).run {
          _ = try await client.raw(method: "GET", path: "/livez")
          return nil
        } failure: { _, _ in
          .now < deadline ? nil : "Server \(server.id) is not serving yet"
        }
      } catch {
        let isStarted = FileManager.default.fileExists(atPath: home.logFile(name))
        progress.note(isStarted ? "\(error)" : "Server \(server.id) was not started.")
      }
    }
  }

  private func importImages(from directory: String) async throws {
    let load = ImageLoad(
      runtimes: try ClusterPlan.runningRuntimes(home: home), scratchDirectory: home.path,
      progress: progress)
    let names = try FileManager.default.contentsOfDirectory(atPath: directory)
    for name in names.sorted() where name.hasSuffix(".tar") {
      try await load.run(source: "\(directory)/\(name)")
    }
  }

  private func copyImages(from folder: String) throws {
    try AtomicFile.createFolder(home.imagesFolder)
    let files = FileManager.default
    for name in try files.contentsOfDirectory(atPath: folder) where name.hasSuffix(".tar") {
      let target = "\(home.imagesFolder)/\(name)"
      if files.contentsEqual(atPath: "\(folder)/\(name)", andPath: target) { continue }
      try ImageLoad.checkPlatforms(of: "\(folder)/\(name)", name: name, progress: progress)
      try? files.removeItem(atPath: target)
      try files.copyItem(atPath: "\(folder)/\(name)", toPath: target)
    }
  }

  /// What would keep the cluster from starting, all at once.
  private func check(runsContainers: Bool) async throws {
    let own = Set(RunningProcesses.all(home: home).map(\.process.pid))
    var problems = PortCheck.conflicts(configuration, own: own)
    if runsContainers, !configuration.nodes.isEmpty {
      for network in ClusterPlan.networks(configuration: configuration, home: home) {
        let family = network.family == .ipv4 ? "-4" : "-6"
        let text = try await CommandRunner.check(Command(["ip", family, "-json", "route", "show"]))
        // An empty table is printed as nothing.
        let routes = text.utf8.allSatisfy({ $0 <= 32 }) ? .array([]) : try JSONValue(parsing: text)
        problems += network.conflicts(routes: routes)
      }
    }
    guard problems.isEmpty else {
      throw OperationError(problems.joined(separator: "\n"))
    }
  }

  private func startSupervisor() async throws {
    let logFile = home.logFile("supervisor")
    let path = URL(fileURLWithPath: configuration.path).standardizedFileURL.path
    let process = try SupervisedProcess(
      [executable, "supervise", "--config", path], logFile: logFile,
      environment: ["TAFFRAIL_HOME": home.path]
    ).identity
    try await ReadinessWait(for: "supervisor", in: home).run {
      ProcessIdentity.running(pidFile: home.pidFile("supervisor")) == process ? nil : "no pid file"
    } failure: { _, elapsed in
      process.isRunning && elapsed < .seconds(30) ? nil : "the supervisor did not start"
    }
  }

  private func waitForAPI(_ client: HTTPSClient) async throws {
    var firstSeen: [ProcessIdentity: Duration] = [:]
    var deadline = ProgressDeadline(limit: .seconds(Self.readySeconds))
    try await ReadinessWait(for: "server-\(configuration.servers.first?.id ?? 1)", in: home).run {
      try await client.notReadyReason()
    } failure: { reason, elapsed in
      for server in configuration.servers {
        let file = home.pidFile("server-\(server.id)")
        guard let process = ProcessIdentity.running(pidFile: file) else { continue }
        if firstSeen[process] == nil { firstSeen[process] = elapsed }
      }
      let isAnyStable = firstSeen.contains { process, seen in
        process.isRunning && elapsed - seen > .seconds(Self.stableSeconds)
      }
      if !isAnyStable, elapsed > .seconds(Self.crashSeconds) {
        return "the servers keep exiting at startup"
      }
      let work = configuration.servers.reduce(0) {
        $0 + ProgressDeadline.work(inReplica: home.serverFolder($1.id))
      }
      guard deadline.isExpired(at: elapsed, work: work) else { return nil }
      return "the API did not become ready in \(elapsed.components.seconds) s (\(reason)); "
        + "run `taffrail status` to check the replicas"
    }
  }

  /// Precedes the wait for the nodes, whose time limit does not allow for large archives.
  private func waitForImages(isNewSupervisor: Bool) async throws {
    guard let supervisor = ProcessIdentity.running(pidFile: home.pidFile("supervisor")) else {
      return
    }
    let wait = ImageImportWait(
      runtimes: configuration.nodes.map { ClusterPlan.runtime(of: $0, home: home) },
      supervisor: supervisor, home: home, progress: progress)
    for warning in try await wait.run(isNewSupervisor: isNewSupervisor) {
      progress.note("warning: \(warning)")
    }
  }

  /// Waits until every node that runs containers is Ready, and so has started a test sandbox.
  private func waitForKubelets(_ client: HTTPSClient, reportingSince started: Date?) async throws {
    let running = try? ClusterConfiguration.load(path: home.runningConfiguration)
    let start = ContinuousClock.now
    var deadline = ProgressDeadline(limit: .seconds(Self.nodeSeconds))
    for name in (running ?? configuration).nodes.map(\.name) {
      var failingSince: Duration?
      try await ReadinessWait(for: "kubelet-\(name)", in: home).run {
        let sent = ContinuousClock.now
        let node = try? await client.get(.nodes, namespace: nil, name: name)
        if node != nil { deadline.observe(responseTime: .now - sent) }
        return CoreV1.Node(node ?? .null)
          .notReadyReason(reportedSince: started.map { Int64($0.timeIntervalSince1970) })
      } failure: { reason, elapsed in
        // Waiting rarely fixes a failed test sandbox.
        failingSince = reason.contains("cannot start a pod sandbox") ? failingSince ?? elapsed : nil
        let isStuck = elapsed - (failingSince ?? elapsed) > .seconds(Self.crashSeconds)
        let isLate = deadline.isExpired(at: .now - start)
        return isStuck || isLate ? "node \(name) cannot run pods: \(reason)" : nil
      }
    }
  }

  /// The number of Ready nodes: all that are expected, or what there is when the time is over.
  private func waitForNodes(
    _ client: HTTPSClient, expected: Int, isHollow: Bool
  ) async throws -> Int {
    let start = ContinuousClock.now
    var deadline = ProgressDeadline(limit: .seconds(Self.nodeSeconds))
    let kubelet = isHollow ? nil : configuration.nodes.first.map { "kubelet-\($0.name)" }
    var ready = 0
    var isLate = false
    try await ReadinessWait(for: kubelet ?? "hollow-nodes", in: home).run {
      let sent = ContinuousClock.now
      if let list = try? await client.list(.nodes, namespace: nil, options: ListOptions()) {
        deadline.observe(responseTime: .now - sent)
        ready = list.items.count { CoreV1.Node($0).isReady }
      }
      isLate = deadline.isExpired(at: .now - start, work: ready)
      return ready >= expected || (isLate && ready > 0) ? nil : "\(ready) nodes are Ready"
    } failure: { _, elapsed in
      isLate ? "no node became Ready in \(elapsed.components.seconds) s" : nil
    }
    return ready
  }
}
