import ChildProcesses
import ClusterConfiguration
import Foundation

/// Runs what `SupervisorState` decides: processes, their pid files and logs.
///
/// Works on threads of its own, so that nothing else in the process delays a restart.
public final class Supervisor: Sendable {
  private static let killed: String = ChildProcess.Exit.killed(signal: SIGKILL).description

  private let home: TaffrailHome
  private let write: @Sendable (String) -> Void
  private let start = ContinuousClock.now
  /// Guards the four below; signalled when the next deadline may have changed.
  private let condition = NSCondition()
  nonisolated(unsafe) private var state = SupervisorState()
  nonisolated(unsafe) private var waiters: [CheckedContinuation<Void, Never>] = []
  nonisolated(unsafe) private var restarts: [String: ProcessRestarts] = [:]
  /// The cgroup's count of OOM kills through which each is attributed to an exit.
  nonisolated(unsafe) private var attributedKills: Int = 0

  /// - Parameter log: takes the lines of the supervisor's own log.
  public init(home: TaffrailHome, log: @escaping @Sendable (String) -> Void = plainLog) {
    self.home = home
    write = log
    // Ends when all has been stopped.
    Thread.detachNewThread { self.keepTime() }
  }

  public var isStopping: Bool {
    condition.withLock { state.isStopping }
  }

  /// How often each process was started again.
  public var restartCounts: [String: Int] { condition.withLock { state.restartCounts } }

  public func process(named name: String) -> ProcessIdentity? {
    condition.withLock { state.process(named: name) }
  }

  /// Takes a process into care: adopts the one that its pid file names, or starts it.
  public func add(_ specification: ProcessSpecification) {
    let adopted = ProcessIdentity.running(pidFile: home.pidFile(specification.name))
    condition.withLock {
      perform(state.add(specification, adopted: adopted, nowMilliseconds: now))
      if let adopted, state.process(named: specification.name) == adopted {
        SupervisedProcess(adopting: adopted).whenEnded(exitReport(specification.name, adopted))
      }
    }
  }

  /// Begins to end everything.
  public func stop(_ reason: StopReason = .service) {
    condition.withLock { perform(state.stop(reason, nowMilliseconds: now)) }
  }

  /// Returns when everything has ended after `stop`.
  public func waitUntilFinished() async {
    await withCheckedContinuation { continuation in
      condition.withLock {
        if state.isFinished { continuation.resume() } else { waiters.append(continuation) }
      }
    }
  }

  public func log(_ line: String) { write(line) }

  /// Writes a line with its time to standard output.
  public static let plainLog: @Sendable (String) -> Void = { line in
    let time = Date().formatted(.iso8601.time(includingFractionalSeconds: true))
    try? FileHandle.standardOutput.write(contentsOf: Data("\(time) \(line)\n".utf8))
  }

  private var now: Int64 {
    let elapsed = ContinuousClock.now - start
    return elapsed.components.seconds * 1000
      + elapsed.components.attoseconds / 1_000_000_000_000_000
  }

  /// With the lock held.
  private func perform(_ actions: [SupervisorState.Action]) {
    for action in actions {
      switch action {
      case .launch(let specification):
        launch(specification)
      case .signal(_, let process, SupervisorState.powerFailure):
        // The kubelet goes on working, and needs its helpers.
        process.signal(SupervisorState.powerFailure)
      case .signal(_, let process, let number):
        // Its whole session, so that no helper of its own stays behind; containers have sessions
        // of their own.
        if process.isRunning, kill(-process.pid, number) != 0 { process.signal(number) }
      case .report(let line):
        log(line)
      case .finished:
        for waiter in waiters { waiter.resume() }
        waiters = []
      }
    }
    condition.broadcast()
  }

  private func launch(_ specification: ProcessSpecification) {
    let name = specification.name
    var environment = specification.environment.merging(["TAFFRAIL_HOME": home.path]) { $1 }
    if specification.stage == .server { environment[ProcessRestarts.variable] = restarts[name]?.text }
    do {
      let started = try SupervisedProcess(
        specification.command, logFile: home.logFile(name), environment: environment)
      let process = started.identity
      do {
        try AtomicFile.write(process.text, to: home.pidFile(name), mode: 0o644)
      } catch {
        // It runs all the same; only a later supervisor would not know it.
        log("\(name): \(error)")
      }
      perform(state.started(name, process, nowMilliseconds: now))
      started.whenEnded(exitReport(name, process))
    } catch {
      perform(state.startFailed(name, reason: "\(error)", nowMilliseconds: now))
    }
  }

  /// Called on the thread that waited for the process.
  private func exitReport(_ name: String, _ process: ProcessIdentity) -> @Sendable (String) -> Void
  {
    // The processes share the supervisor's cgroup, and pods do not.
    let cgroup = MemoryCgroup()
    let kills = cgroup.outOfMemoryKills
    return { [self] ending in
      condition.withLock {
        let known = max(kills, attributedKills)
        let isOutOfMemory = ending == Self.killed && cgroup.outOfMemoryKills > known
        if isOutOfMemory { attributedKills = known + 1 }
        let reason = isOutOfMemory ? ProcessRestarts.outOfMemory : ending
        let count = (restarts[name]?.count ?? 0) + 1
        restarts[name] = ProcessRestarts(
          count: count, lastSeconds: Int64(Date().timeIntervalSince1970), lastReason: reason)
        unlink(home.pidFile(name))
        perform(state.exited(name, process, reason: reason, nowMilliseconds: now))
      }
    }
  }

  private func keepTime() {
    condition.lock()
    defer { condition.unlock() }
    while !state.isFinished {
      guard let deadline = state.nextDeadlineMilliseconds else {
        condition.wait()
        continue
      }
      let delay = deadline - now
      if delay > 0 {
        // A timed wait uses the wall clock, and would outlast a clock that is set back.
        condition.unlock()
        usleep(UInt32(min(delay, 50)) * 1000)
        condition.lock()
      } else {
        perform(state.tick(nowMilliseconds: now))
      }
    }
  }
}
