import ContainerRuntime
import Foundation
import KubernetesClient
import KubernetesCore

/// The sandboxes, containers and processes of a runtime that behaves like containerd, apart from
/// the seed's `RuntimeTrait`s.
///
/// Sendable because `SimulatedExecutor` runs every task on one thread.
final class FakeRuntime: @unchecked Sendable {
  unowned let world: World
  /// In order of creation.
  var sandboxes: [PodSandbox] = [] { didSet { publish() } }
  var containers: [Instance] = [] { didSet { publish() } }
  /// The pod IP of each sandbox, by ID.
  var addresses: [String: String] = [:]
  var images: Set<String> = []
  /// Until when the runtime does not respond. Its containers keep running.
  var outageEnd: Duration = .zero { didSet { publish() } }
  let events: Condition = Condition()
  private(set) var eventCount: Int = 0
  let exits: Condition = Condition()
  private var lastID: Int = 0

  init(world: World) { self.world = world }

  var running: [Instance] { containers.filter(\.isRunning) }
  var timestamp: Int64 { Timestamp.now.microseconds * 1_000 }

  private func publish() {
    eventCount += 1
    events.notify()
  }

  func has(_ trait: RuntimeTrait) -> Bool { world.runtimeTraits.contains(trait) }

  func nextID() -> Int {
    lastID += 1
    return lastID
  }

  func isReady(_ sandboxID: String) -> Bool {
    sandboxes.contains { $0.id == sandboxID && $0.state == .sandboxReady }
  }

  /// Ends a sandbox's own process. Its containers keep running.
  func markNotReady(_ sandboxID: String) {
    guard let index = sandboxes.firstIndex(where: { $0.id == sandboxID }) else { return }
    sandboxes[index].state = .sandboxNotready
  }

  func launch(_ instance: Instance) {
    world.trace("runtime: start \(instance) in \(instance.sandboxID)")
    world.invariants.willStart(instance)
    let earlier = instance.pod.runs(of: instance.name).count(where: \.endedByItself)
    (instance.status.state, instance.status.startedAt) = (.containerRunning, timestamp)
    openLog(instance)
    publish()
    guard let program = instance.pod.programs[instance.name] else { return }
    let fails = earlier < program.failures
    guard fails || program.finishes else { return }
    world.after(program.duration) { self.exit(instance, code: fails ? 1 : 0, byItself: true) }
  }

  func openLog(_ instance: Instance) { close(creat(instance.status.logPath, 0o600)) }

  /// Sends SIGTERM.
  func terminate(_ instance: Instance) {
    guard instance.isRunning else { return }
    world.trace("runtime: SIGTERM \(instance)")
    guard let program = instance.pod.programs[instance.name], let code = program.stopCode else {
      return
    }
    world.after(program.stopDuration) { self.exit(instance, code: code) }
  }

  /// Sends SIGKILL on behalf of the kubelet.
  func kill(_ instance: Instance) {
    guard instance.isRunning else { return }
    world.invariants.willKill(instance)
    exit(instance, code: 137)
  }

  func exit(_ instance: Instance, code: Int32, byItself: Bool = false) {
    guard instance.isRunning else { return }
    world.trace("runtime: \(instance) exits with \(code)\(byItself ? " by itself" : "")")
    (instance.status.state, instance.status.exitCode) = (.containerExited, code)
    (instance.status.finishedAt, instance.endedByItself) = (timestamp, byItself)
    instance.wasBeingStopped = world.host.hasStopMarker(instance)
    world.invariants.didExit(instance)
    exits.notify()
    publish()
  }

  func powerOff() {
    for instance in running { exit(instance, code: 255) }
    for sandbox in sandboxes { markNotReady(sandbox.id) }
  }
}
