import JSONDocument
import KubernetesCore
import Logging

/// Runs a component on several processes, of which the holder of a Lease leads.
///
/// The election runs on a `DedicatedExecutor`, so the component's load cannot delay a renewal.
public final class LeaderElector: Sendable {
  public struct Options: Sendable {
    /// The duration on a healthy store. Slow writes lengthen it and the renew deadline.
    public var leaseDurationSeconds: Int64
    /// The interval of the leader's renewals and of the other candidates' reads.
    public var renewMilliseconds: Int64
    /// The time without a renewal after which the leader ends its term, even if it has no
    /// successor. Its view of the cluster, such as the age of heartbeats, is stale by then.
    public var renewDeadlineMilliseconds: Int64 = 10_000
    /// The longest time for which releasing the Lease delays a shutdown.
    public var releaseMilliseconds: Int = 1_000
    /// Writes another object in the Lease's store. A standby times it while the holder is slow, and
    /// takes over if it is much faster. Without it, the standby never does.
    public var probe: (@Sendable () async throws -> Void)?
    /// Receives the reason for which this process gave up the Lease, and nil once it or another
    /// one leads. It must not block.
    public var onFailure: @Sendable (String?) -> Void = { _ in }

    public init(leaseDurationSeconds: Int64 = 3, renewMilliseconds: Int64 = 1_000) {
      precondition(leaseDurationSeconds > 0 && renewMilliseconds > 0)
      self.leaseDurationSeconds = leaseDurationSeconds
      self.renewMilliseconds = renewMilliseconds
    }
  }

  /// The inputs of the election loop.
  private struct Signals: Sendable {
    var term: LeaderTerm?
    var isStopping: Bool = false
    /// The time at which each process was last reported dead.
    var deaths: [String: Int64] = [:]
    /// Incremented to start the next round early.
    var wakeCount: UInt64 = 0
    /// The last round whose timer has fired.
    var expiredRound: UInt64 = 0
  }

  /// The state of the election loop.
  private struct Candidate {
    var core: LeaseCandidate
    /// The term for which this process acquired the Lease.
    var term: LeaderTerm?
    /// The Lease as last written, which saves a read per renewal.
    var written: JSONValue?
    /// The last term whose standby was logged.
    var announced: LeaderTerm?
    /// The last value passed to `onFailure`.
    var reportedFailure: String?
  }

  private let client: any KubernetesClient
  private let name: String
  private let namespace: String
  private let identity: String
  private let options: Options
  private let logger: Logger
  private let executor: DedicatedExecutor
  private let signals: AwaitableState<Signals> = AwaitableState(Signals())

  /// - Parameter identity: Unique among the candidates. The component must fence its writes with
  ///   `LeaderTerm.fence()`, because the Lease announces that it does.
  public init(
    client: any KubernetesClient, name: String, namespace: String = "kube-system",
    identity: String, options: Options = Options()
  ) {
    self.client = client
    self.name = name
    self.namespace = namespace
    self.identity = identity
    self.options = options
    logger = Logger(label: "taffrail.leader.\(name)")
    executor = DedicatedExecutor(label: "taffrail.leader.\(name)")
  }

  /// Reads the Lease now instead of at the next interval.
  public func wake() { signals.update { $0.wakeCount += 1 } }

  /// Reports that a candidate's process has died. If it leads, its Lease is taken at once.
  ///
  /// A false report is safe, because the deposed leader is fenced.
  public func reportDeath(of identity: String) {
    let now = MonotonicClock.nowNanoseconds
    signals.update { signals in
      signals.deaths[identity] = now
      signals.wakeCount += 1
    }
  }

  /// Runs `component` once per term until the task is cancelled, then releases the Lease.
  ///
  /// The component prepares, calls `LeaderTerm.acquire()`, and leads. It is cancelled when its term
  /// ends, and has returned before it runs again. If it throws by itself, it is restarted after a
  /// second. Call this method once.
  public func run(_ component: @escaping @Sendable (LeaderTerm) async throws -> Void) async {
    let electing = Task(executorPreference: executor) { await self.elect() }
    await withTaskCancellationHandler {
      while !Task.isCancelled { await runTerm(component) }
    } onCancel: {
      signals.update { signals in
        signals.isStopping = true
        signals.wakeCount += 1
      }
    }
    // Without a quorum the release would block the shutdown.
    await electing.ended(withinMilliseconds: options.releaseMilliseconds)
  }

  private func runTerm(_ component: @escaping @Sendable (LeaderTerm) async throws -> Void) async {
    let term = LeaderTerm { [weak self] in self?.wake() }
    signals.update { $0.term = term }
    let hasFailed = await withTaskGroup(of: Bool.self) { group in
      group.addTask {
        defer { term.end() }
        do {
          try await component(term)
        } catch {
          if Task.isCancelled || term.phase == .ended { return false }
          self.logger.error("\(self.name) exited: \(error); restarting it")
        }
        return !Task.isCancelled
      }
      await term.waitForEnd()
      group.cancelAll()
      return await group.next() ?? false
    }
    if hasFailed { try? await Task.sleep(for: .seconds(1)) }
  }

  // MARK: Election loop

  private func elect() async {
    var candidate = Candidate(
      core: LeaseCandidate(
        identity: identity, leaseDurationSeconds: options.leaseDurationSeconds,
        renewMilliseconds: options.renewMilliseconds,
        renewDeadlineMilliseconds: options.renewDeadlineMilliseconds))
    var conflicts = 0
    for round in UInt64(1)... {
      let seen = signals.value
      let began = MonotonicClock.nowNanoseconds
      if seen.isStopping { seen.term?.end() }
      if candidate.term?.phase == .ended { await release(&candidate) }
      if seen.isStopping { return }
      if let term = seen.term, term.phase != .preparing, term.phase != .ended {
        do {
          try await acquireOrRenew(&candidate, for: term)
        } catch let status as APIStatus where status.code == 409 {
          // Another process wrote first; the next read shows which.
          conflicts += 1
          if conflicts <= 3 { continue }
        } catch {
          logger.warning("cannot acquire or renew lease \(name): \(error)")
        }
      }
      conflicts = 0
      let now = MonotonicClock.nowNanoseconds
      if candidate.core.givesUp(now: now) { candidate.term?.end() }
      reportFailure(of: &candidate)
      // The renewals of one process share a Raft round. Reads on the same machine follow them.
      let interval = Duration.milliseconds(options.renewMilliseconds)
      let tick = Tick.remaining(of: interval, phase: candidate.term == nil ? interval / 2 : .zero)
      let pause = candidate.core.pause(
        began: began, now: now, untilTick: Int64(tick / .milliseconds(1)))
      executor.schedule(afterMilliseconds: pause) { [signals] in
        signals.update { $0.expiredRound = max($0.expiredRound, round) }
      }
      await signals.wait { $0.wakeCount != seen.wakeCount || $0.expiredRound == round }
    }
  }

  private func acquireOrRenew(_ candidate: inout Candidate, for term: LeaderTerm) async throws {
    // The previous term may have ended since the round began.
    if let held = candidate.term, held !== term { return }
    let began = MonotonicClock.nowNanoseconds
    var found = candidate.written
    candidate.written = nil
    if found == nil { found = try await read() }
    let step = candidate.core.decide(
      on: found.map { LeaseRecord(lease: $0) }, began: began, now: MonotonicClock.nowNanoseconds,
      deaths: signals.value.deaths, time: WallClock.now.microTime)
    switch step {
    case .endTerm: term.end()
    case .wait:
      if candidate.announced !== term { logger.info("\(identity) is on standby with warm caches") }
      candidate.announced = term
    case .probe:
      let hasSucceeded = (try? await options.probe?()) != nil
      candidate.core.probed(hasSucceeded: hasSucceeded, now: MonotonicClock.nowNanoseconds)
    case .write(let record):
      let lease = try await write(record, over: found)
      let written = LeaseRecord(lease: lease)
      let now = MonotonicClock.nowNanoseconds
      if let validUntil = candidate.core.wrote(written, now: now) {
        term.gapEndedAt = candidate.core.gapEndedAt
        term.confirm(revision: UInt64(written.resourceVersion) ?? 0, validUntil: validUntil)
      } else {
        term.end()
      }
      if candidate.term == nil { logger.info("\(identity) became the leader") }
      candidate.term = term
      candidate.written = lease
    }
  }

  private func reportFailure(of candidate: inout Candidate) {
    let failure = candidate.core.failure
    guard failure != candidate.reportedFailure else { return }
    candidate.reportedFailure = failure
    if let failure { logger.warning("\(identity) gives up lease \(name): \(failure)") }
    options.onFailure(failure)
  }

  /// Clears the holder if it is still this process, which also fences the term's pending writes.
  private func release(_ candidate: inout Candidate) async {
    logger.info("\(identity) is no longer the leader")
    defer {
      candidate.core.standBy()
      candidate.term = nil
      candidate.written = nil
    }
    if candidate.core.keepsLease, !signals.value.isStopping { return }
    do {
      let lease = try await read()
      guard
        let record = candidate.core.release(
          lease.map { LeaseRecord(lease: $0) }, now: MonotonicClock.nowNanoseconds)
      else { return }
      _ = try await write(record, over: lease)
    } catch {
      logger.warning("cannot release lease \(name): \(error)")
    }
  }

  private func read() async throws -> JSONValue? {
    do {
      return try await client.get(.leases, namespace: namespace, name: name)
    } catch let status as APIStatus where status.code == 404 {
      return nil
    }
  }

  private func write(_ record: LeaseRecord, over found: JSONValue?) async throws -> JSONValue {
    var lease: JSONValue =
      found ?? [
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
        "metadata": ["name": .string(name), "namespace": .string(namespace)],
      ]
    lease["spec"] = record.spec
    lease.set(
      .string(record.renewTime), at: "metadata", "annotations", LeaseRecord.fencedAnnotation)
    if found == nil { return try await client.create(.leases, namespace: namespace, object: lease) }
    return try await client.update(.leases, namespace: namespace, name: name, object: lease)
  }
}
