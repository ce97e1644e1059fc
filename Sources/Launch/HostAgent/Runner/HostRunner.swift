import ChildProcesses
import ClusterConfiguration
import ComponentHealth
import ContainerRuntime
import Foundation
import KubernetesClient
import KubernetesCore
import Supervision

/// Runs host plans under one supervisor. Both `taffrail run` and `taffrail up` use it.
public struct HostRunner: Sendable {
  private static let retrySeconds: Int = 5
  private static let rotationSeconds: Int = 5
  private static let importWaitMilliseconds: Int = 5_000

  private let home: TaffrailHome
  private let plans: [HostSpec]
  private let log: @Sendable (String) -> Void
  /// Processes that belong to no host, such as the endpoint of `taffrail up`.
  public var sharedProcesses: [ProcessSpecification] = []
  /// Creates the network namespaces of the nodes. Retried until it succeeds.
  public var prepareNodes: @Sendable () async throws -> Void = {}
  /// Asked once, when the processes are about to be stopped.
  public var stopReason: @Sendable () -> StopReason = { .service }
  var health: HostHealth = HostHealth()

  public init(home: TaffrailHome, plans: [HostSpec], log: @escaping @Sendable (String) -> Void) {
    self.home = home
    self.plans = plans
    self.log = log
  }

  /// Returns the lock that admits one runner to a data directory, or nil if another holds it.
  public static func lock(_ home: TaffrailHome) throws -> FileLock? {
    try FileLock.attempt(path: "\(home.runFolder)/supervisor.lock")
  }

  /// Keeps the processes running while `body` runs. All have ended when it returns; containers keep
  /// running. The caller holds `lock` and removes the supervisor's pid file.
  public func run<Value>(while body: @Sendable () async -> Value) async -> Value {
    writePidFile()
    let supervisor = Supervisor(home: home, log: log)
    for process in plans.compactMap(\.serverProcess) + sharedProcesses { supervisor.add(process) }
    let nodes = Task { await startNodes(supervisor) }
    let upkeep = Task.detached {
      var restarts: [String: Int] = [:]
      repeat {
        report(restarts: supervisor.restartCounts, since: &restarts)
        LogRotation.rotate(folder: home.logsFolder)
        writePidFile()
        for node in plans.compactMap(\.node) { node.replaceLostSpec() }
      } while await Tick.next(.seconds(Self.rotationSeconds))
    }
    let value = await body()
    nodes.cancel()
    upkeep.cancel()
    // An image import hangs if containerd stops under it, so it gets time to finish first.
    await nodes.ended(withinMilliseconds: Self.importWaitMilliseconds)
    supervisor.stop(stopReason())
    await supervisor.waitUntilFinished()
    await upkeep.value
    return value
  }

  /// Reports the processes that have been restarted in every interval of the grace period.
  private func report(restarts: [String: Int], since earlier: inout [String: Int]) {
    let timing = FailureTiming(grace: FailureTiming.retried.grace, lifetime: .seconds(15))
    for (name, count) in restarts where count > earlier[name] ?? 0 {
      let failure = ComponentFailure(
        cause: "\(name) keeps exiting", remedy: "see \(home.logFile(name))")
      health.set(failure, of: .processes, source: name, timing: timing)
    }
    earlier = restarts
  }

  /// Logs a failure of the node's setup, and reports it.
  private func report(_ cause: String, remedy: String = "", source: String) {
    let failure = ComponentFailure(cause: cause, remedy: remedy)
    log("warning: \(failure.message)")
    health.set(failure, of: .node, source: source)
  }

  private func startNodes(_ supervisor: Supervisor) async {
    await retrying("node network setup", prepareNodes)
    await withDiscardingTaskGroup { group in
      for plan in plans {
        guard let node = plan.node else { continue }
        group.addTask { await start(node, executable: plan.executable, supervisor) }
      }
    }
  }

  /// Starts containerd and the kubelet, and imports the images.
  private func start(_ node: NodePlan, executable: String, _ supervisor: Supervisor) async {
    let runtime = node.runtime
    for warning in node.warnings { log("warning: \(warning)") }
    await retrying("directory setup for \(runtime.node)") {
      DiskReserve(kubeletDirectory: runtime.kubeletDirectory).releaseStep()
      if let message = try await runtime.repairState() { log(message) }
      for warning in try runtime.prepare() { log(warning) }
      try node.writeSpec()
    }
    await publishKubeletDirectory(runtime)
    await exemptPodsFromShutdown(runtime)
    guard !Task.isCancelled else { return }
    if let external = runtime.external {
      var name = ""
      await retrying("connecting to the container runtime") { name = try await external.name() }
      guard !Task.isCancelled else { return }
      guard name == "containerd" else {
        log("the runtime is \(name), so no image archives are imported")
        return supervisor.add(node.kubeletProcess(executable: executable))
      }
    } else {
      supervisor.add(node.containerdProcess())
    }
    let images = ImageImport(
      runtime: runtime, directory: home.imagesFolder, includesBuiltIn: node.generatesBuiltInImages
    ) { line in
      log(line)
      health.set(ComponentFailure(cause: line), of: .images)
    }
    await images.run { supervisor.add(node.kubeletProcess(executable: executable)) }
    health.set(nil, of: .images)
  }

  /// A failure does not stop the node: its pods and their hostPath volumes use its own directory.
  private func publishKubeletDirectory(_ runtime: NodeRuntime) async {
    guard let root = runtime.advertisedRoot, !Task.isCancelled else { return }
    do { try await OwnThread.value { try root.publish() } } catch {
      report(
        "drivers that use the host's \(root.path) directly will not work: \(error), then restart "
          + "the service", source: "kubeletDirectory")
    }
  }

  private func exemptPodsFromShutdown(_ runtime: NodeRuntime) async {
    guard runtime.placement == .host, CgroupDriver.isSystemdRunning else { return }
    do { try await SystemdSlice(path: runtime.cgroupParent).exemptFromShutdown() } catch {
      report(
        "systemd may kill pods at shutdown without their grace period: \(error)",
        remedy: "correct that and restart the service", source: "shutdown")
    }
  }

  private func retrying(_ step: String, _ body: () async throws -> Void) async {
    while !Task.isCancelled {
      do {
        try await body()
        return health.set(nil, of: .node, source: step)
      } catch {
        guard !Task.isCancelled else { return }
        report(
          "\(step) failed: \(error)", remedy: "retrying in \(Self.retrySeconds) s", source: step)
        try? await Task.sleep(for: .seconds(Self.retrySeconds))
      }
    }
  }

  /// Retried periodically, because a full disk must not keep the host from starting.
  private func writePidFile() {
    guard let own = ProcessIdentity.running(pid: getpid()), home.supervisor != own else { return }
    try? AtomicFile.write(own.text, to: home.pidFile("supervisor"), mode: 0o644)
  }
}
