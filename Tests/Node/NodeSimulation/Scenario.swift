import KubernetesCore
import Logging
import Raft

@testable import Kubelet

/// One run: changes under faults, then convergence without them, then the deletion of all pods.
struct Scenario {
  private static let steps: Int = 40
  /// Covers the longest restart back-off for each of a pod's containers.
  private static let convergenceLimit: Duration = .seconds(1_800)

  private let world: World
  private var workload: Workload
  private var random: SplitMix64

  /// Takes over the process, which can therefore run only one scenario.
  init(seed: UInt64, directory: String, isTracing: Bool) {
    SimulatedExecutor.shared.install(seed: seed)
    let world = World(seed: seed, directory: directory, isTracing: isTracing)
    LoggingSystem.bootstrap { _ in TraceLogHandler(world: world) }
    self.world = world
    workload = Workload(world: world, seed: seed)
    random = SplitMix64(seed: seed, stream: 4)
  }

  /// Returns the first violated invariant.
  mutating func run() throws -> String? {
    world.trace("faults: \(world.enabledFaults.map { "\($0)" }.joined(separator: ", "))")
    world.trace("traits: \(world.runtimeTraits.map { "\($0)" }.joined(separator: ", "))")
    try ClusterObjects.create(in: world)
    world.executor.stalls = world.faults.contains(.stalls)
    world.host.boot()
    for _ in 0..<Self.steps where world.failure == nil {
      workload.step()
      pause()
      inject(random.pick(Fault.allCases))
      pause()
    }
    world.trace("faults stop")
    (world.faults, world.executor.stalls) = ([], false)
    for instance in world.runtime.running { instance.isUnhealthy = false }
    converge()
    for pod in world.api.pods where world.failure == nil {
      workload.delete(pod, graceSeconds: pod.terminationGracePeriodSeconds)
    }
    converge()
    checkMemory()
    world.trace("end after \(world.executor.jobs) jobs")
    return world.failure
  }

  private mutating func pause() {
    advance(by: .milliseconds(random.next(below: random.pick([30, 300, 3_000, 6_000]))))
  }

  private func advance(by duration: Duration) {
    world.executor.run(for: duration) { world.failure != nil }
    world.require(world.executor.jobs < SimulatedExecutor.maximumJobs, "a task is in a busy loop")
  }

  private mutating func inject(_ fault: Fault) {
    guard world.faults.contains(fault), world.failure == nil else { return }
    let duration = Duration.milliseconds(random.next(below: random.pick([3_000, 20_000])))
    let variant = random.next(below: 3)
    switch fault {
    case .apiOutages:
      world.trace("fault: the API is down for \(duration * 3)")
      world.api.beginOutage(for: duration * 3)
    case .runtimeErrors where variant == 0:
      world.trace("fault: the runtime is down for \(duration)")
      world.runtime.outageEnd = world.now + duration
    case .pluginRestarts:
      let plugin = variant == 0 ? world.devices.plugin : world.driver.plugin
      world.trace("fault: \(plugin.socket) is down for \(duration)")
      plugin.stop()
      world.after(duration, plugin.start)
    case .crashes where !world.runtime.running.isEmpty:
      let instance = random.pick(world.runtime.running)
      world.trace("fault: \(instance) \(["crashes", "is unhealthy", "loses its sandbox"][variant])")
      if variant == 0 { world.runtime.exit(instance, code: 137) }
      if variant == 1 { instance.isUnhealthy = true }
      if variant == 2 { world.runtime.markNotReady(instance.sandboxID) }
    case .kubeletRestarts: world.host.restartKubelet(cancels: variant == 0)
    case .reboots: world.host.reboot(isGraceful: variant != 0)
    default: break
    }
  }

  private func converge() {
    let deadline = world.now + Self.convergenceLimit
    while world.failure == nil {
      advance(by: .seconds(5))
      let differences =
        world.host.state == .running ? Convergence(world: world).differences() : ["no kubelet runs"]
      if differences.isEmpty { return }
      world.require(world.now < deadline, "without faults, \(differences.joined(separator: "; "))")
    }
  }

  /// Checks that the kubelet has forgotten the deleted pods.
  private func checkMemory() {
    // Longer than an outage that is still under way, and the timeout of a request.
    advance(by: .seconds(100))
    guard world.failure == nil, let kubelet = world.host.kubelet else { return }
    Task { [world] in
      let uids =
        await kubelet.manager.allRunners.map(\.uid)
        + kubelet.node.allocations.admitted.map(\.view.metadata.uid)
      world.require(uids.isEmpty, "the kubelet still has the deleted pods \(uids.sorted())")
    }
    advance(by: .seconds(1))
  }
}

/// Adds the kubelet's log to the trace.
private struct TraceLogHandler: LogHandler {
  let world: World
  var metadata: Logger.Metadata = [:]
  var logLevel: Logger.Level = .info

  subscript(metadataKey key: String) -> Logger.Metadata.Value? {
    get { metadata[key] }
    set { metadata[key] = newValue }
  }

  func log(event: LogEvent) { world.trace("kubelet: \(event.message)") }
}
