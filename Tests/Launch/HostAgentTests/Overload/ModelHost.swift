import Foundation
import HostEnrollment
import KubernetesCore

@testable import HostAgent
@testable import Supervision

/// A worker that makes the decisions of a real one: its checks, its syncs, and its kubelet's retries.
final class ModelHost {
  /// Shared by the hosts of one simulation.
  final class Census {
    var connectedKubelets: Int = 0
  }

  private static let heartbeat: HostHeartbeat = HostHeartbeat(
    isReady: true, intervalMilliseconds: 0, time: .distantPast, viewVersion: "view")

  let name: String
  let clock: ModelClock
  let servers: [ModelServer]
  let pace: PollingPace
  var table: BackendTable
  var syncs: SyncSchedule
  private(set) var canWatch: Bool = false

  private let census: Census
  private var checks: [ModelCheck] = []
  private var pacer: SyncPacer = SyncPacer()
  private var syncServer: Int
  private var kubeletRetry: RetryPolicy = RetryPolicy()
  /// The server that has the kubelet's connections.
  private var kubeletServer: Int?

  init(number: Int, clock: ModelClock, servers: [ModelServer], pace: PollingPace, census: Census) {
    (name, self.clock, self.servers) = ("host-\(number)", clock, servers)
    (self.pace, self.census) = (pace, census)
    table = BackendTable(servers.map(\.address), requiresInspection: true, affinity: clock.bits())
    table.usualTimeout = pace.timeout(HealthCheck.timeoutMilliseconds)
    syncs = SyncSchedule(resyncPeriod: .seconds(600 + 600 * clock.jitter()))
    syncServer = Int(clock.bits() % UInt64(servers.count))
  }

  /// Whether the kubelet is connected, and the watch has replaced the syncs.
  var isSettled: Bool { kubeletServer != nil && syncs.isCurrent(at: .milliseconds(clock.now)) }

  func boot() {
    checks = servers.indices.map { ModelCheck(self, index: $0) }
    for check in checks { check.run() }
    sync()
    connectKubelet()
  }

  func length(of pause: PollingPause) -> Int64 {
    pause.milliseconds + (pause.tick.map { Int64($0 / .milliseconds(1)) } ?? 0)
  }

  func report(
    _ index: Int, _ result: BackendTable.CheckResult, milliseconds: Int64,
    from source: BackendTable.Duty
  ) {
    for hung in table.checked(index, result, milliseconds: milliseconds, source: source) {
      closeConnections(to: hung)
    }
    for check in checks { check.wake() }
  }

  /// Returns the heartbeat that a server sends now.
  func receive(from index: Int, isFirst: Bool) -> ServerHeartbeat {
    let (sender, interval) = (servers[index], servers[index].heartbeatInterval)
    // A `PeerProbe` runs every second, and may be one interval overdue.
    let peers = servers.filter { $0 !== sender && !$0.isDown && $0.lag < interval + 1_000 }
    let health = ServerHeartbeat(
      isReady: true, intervalMilliseconds: interval, peers: peers.map(\.address))
    if isFirst { syncs.interrupt() }
    syncs.receive(
      Self.heartbeat, validUntil: .milliseconds(clock.now + health.lifetimeMilliseconds))
    return health
  }

  func closeConnections(to index: Int) {
    guard kubeletServer == index else { return }
    kubeletServer = nil
    census.connectedKubelets -= 1
    table.closed(index)
    retryKubelet(after: .unreachable)
  }

  private func sync() {
    guard let attempt = syncs.begin(isForced: false, now: .milliseconds(clock.now)) else {
      return scheduleSync(after: nil)
    }
    send(attempt, retry: EnrollmentRetry(budget: .zero))
  }

  private func send(_ attempt: SyncSchedule.Attempt, retry: EnrollmentRetry) {
    let timeout = pace.timeout(HostSync.timeoutSeconds) * 1_000
    servers[syncServer].call(cost: 2 * ModelServer.Cost.request, connects: true, timeout: timeout) {
      [self] outcome in
      guard outcome != .served else {
        syncs.complete(attempt, viewVersion: Self.heartbeat.viewVersion)
        canWatch = true
        return scheduleSync(after: nil)
      }
      syncServer = (syncServer + 1) % servers.count
      guard outcome == .closed else { return scheduleSync(after: .overloaded()) }
      var retry = retry
      let step = retry.next(after: EnrollmentError(503, ""), servers: servers.count, elapsed: .zero)
      step == .giveUp ? scheduleSync(after: .unreachable) : send(attempt, retry: retry)
    }
  }

  private func scheduleSync(after failure: RetryPolicy.Failure?) {
    clock.after(length(of: pacer.pause(after: failure, pace: pace, jitter: clock.jitter())), sync)
  }

  /// Opens two connections, and starts seven watches.
  private func connectKubelet() {
    guard let index = table.order(nowMilliseconds: clock.now).first(where: { !servers[$0].isDown })
    else { return retryKubelet(after: .unreachable) }
    let cost = ModelServer.Cost.handshake + 7 * ModelServer.Cost.request
    table.connected(index)
    servers[index].call(cost: cost, connects: true, timeout: 30_000) { [self] outcome in
      guard outcome == .served else {
        table.closed(index)
        return retryKubelet(after: outcome == .closed ? .unreachable : .overloaded())
      }
      kubeletServer = index
      census.connectedKubelets += 1
      kubeletRetry.reset()
      for check in checks { check.wake() }
    }
  }

  private func retryKubelet(after failure: RetryPolicy.Failure) {
    clock.after(kubeletRetry.next(after: failure, jitter: clock.jitter()), connectKubelet)
  }
}
