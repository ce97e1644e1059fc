@testable import HostAgent
@testable import Supervision

/// Drives a `CheckSchedule` as `HealthCheck` does, against a `ModelServer`.
final class ModelCheck {
  private unowned let host: ModelHost
  private let index: Int
  private let server: ModelServer
  private let clock: ModelClock
  private var schedule: CheckSchedule = CheckSchedule()
  /// The server's incarnation, if a connection is kept.
  private var connection: Int?
  /// Counts the timers that report silence. Only the latest fires.
  private var timer: Int = 0
  /// The start of a rest. Its steps change nothing while the duty stays, so they are left out.
  private var restStart: Int64?

  init(_ host: ModelHost, index: Int) {
    (self.host, self.index) = (host, index)
    (server, clock) = (host.servers[index], host.clock)
  }

  private var duty: BackendTable.Duty { host.table.duty(index, nowMilliseconds: clock.now) }
  private var isConnected: Bool { connection == server.incarnation }

  func run() {
    let step = schedule.next(
      duty: duty, canWatch: host.canWatch, isConnected: isConnected, pace: host.pace, now: clock.now
    )
    switch step {
    case .rest:
      (connection, restStart) = (nil, clock.now)
      host.report(index, .ready, milliseconds: .max, from: .rest)
    case .watch: request(connects: true) { $0 == .served ? self.follow() : self.endWatch(nil) }
    case .poll(let inspects): poll(inspects: inspects)
    }
  }

  /// Ends a rest at its next step if the duty has changed.
  func wake() {
    guard let start = restStart, duty != .rest else { return }
    restStart = nil
    let period = host.length(of: host.pace.rest)
    clock.after(period - (clock.now - start) % period, run)
  }

  private func poll(inspects: Bool) {
    let start = clock.now
    request(connects: !isConnected) { [self] outcome in
      connection = outcome == .served ? server.incarnation : nil
      if inspects, outcome == .served {
        _ = host.table.inspected(index, .member)
        schedule.inspected(.member, now: clock.now)
        return poll(inspects: false)
      }
      let elapsed = clock.now - start
      let result = schedule.polled(
        outcome == .served ? .ready : outcome == .closed ? .refused : .silent,
        isLate: elapsed > host.table.usualTimeout)
      host.report(index, result, milliseconds: elapsed, from: .poll)
      let pause = schedule.pause(
        silentChecks: host.table.silentChecks(index), pace: host.pace, jitter: clock.jitter())
      clock.after(host.length(of: pause), run)
    }
  }

  /// Reports silence meanwhile, as `SilenceTimer` does.
  private func request(connects: Bool, _ completion: @escaping (ModelServer.Outcome) -> Void) {
    reportSilence(after: host.table.timeout(index, isNewConnection: connects))
    server.call(cost: ModelServer.Cost.request, connects: connects, timeout: ServerLatency.maximum)
    { [self] outcome in
      timer += 1
      completion(outcome)
    }
  }

  private func reportSilence(after delay: Int64) {
    setTimer(delay) { [self] in
      host.report(index, .silent, milliseconds: .max, from: .poll)
      let pause = host.pace.pause(400, afterSilent: host.table.silentChecks(index))
      reportSilence(after: Int64(pause) + host.table.timeout(index))
    }
  }

  private func setTimer(_ delay: Int64, _ action: @escaping () -> Void) {
    timer += 1
    clock.after(delay) { [self, timer] in if timer == self.timer { action() } }
  }

  // MARK: Watches

  private var watch: (monitor: HeartbeatMonitor, close: () -> Void)?

  private func follow() {
    let close = server.watch(host: host.name) { [self] in
      $0 ? receive() : endWatch(watch?.monitor)
    }
    watch = (HeartbeatMonitor(now: clock.now, timeout: host.table.timeout(index)), close)
    awaitHeartbeat()
  }

  private func awaitHeartbeat() {
    guard let deadline = watch?.monitor.deadline else { return }
    setTimer(deadline - clock.now) { [self] in
      let timeout = host.table.timeout(index)
      if watch?.monitor.expire(now: clock.now, timeout: timeout) == true {
        host.report(index, .silent, milliseconds: timeout, from: .watch)
      }
      watch?.monitor.isLost == true ? endWatch(watch?.monitor) : awaitHeartbeat()
    }
  }

  private func receive() {
    let heartbeat = host.receive(from: index, isFirst: watch?.monitor.hasHeartbeat == false)
    let timeout = host.table.timeout(index)
    let delay = watch?.monitor.receive(heartbeat, now: clock.now, timeout: timeout) ?? 0
    connection = nil
    host.table.heard(index, heartbeat, nowMilliseconds: clock.now)
    host.report(index, .ready, milliseconds: delay, from: .watch)
    host.table.isInUse(index) && !host.table.isSlow(index)
      ? awaitHeartbeat() : endWatch(watch?.monitor)
  }

  private func endWatch(_ monitor: HeartbeatMonitor?) {
    timer += 1
    watch.take()?.close()
    if monitor?.hasHeartbeat == true { host.syncs.interrupt() }
    let pause = schedule.watchEnded(monitor, pace: host.pace, jitter: clock.jitter())
    clock.after(host.length(of: pause), run)
  }
}
