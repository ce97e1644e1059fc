import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import NIOConcurrencyHelpers

/// Gives pods their nodes. Run it on one server at a time (`LeaderElector`).
///
/// Decisions are made one after another on what informers and its own bindings tell; bindings run
/// many at once.
public struct Scheduler: Sendable {
  public struct Options: Sendable {
    /// Bindings under way at once; more decisions wait.
    public var maximumBindings: Int
    /// Distinguishes schedulers in their events.
    public var identity: String
    /// Whether VolumeAttachments count toward a node's volume limit. False where nothing detaches.
    public var countsVolumeAttachments: Bool = true

    public init(maximumBindings: Int = 64, identity: String = "") {
      precondition(maximumBindings > 0)
      self.maximumBindings = maximumBindings
      self.identity = identity
    }
  }

  let client: any KubernetesClient
  let recorder: EventRecorder
  let options: Options
  private let metrics: SchedulerMetrics
  let logger = Logger(label: "taffrail.scheduler")

  public init(
    client: any KubernetesClient, options: Options = Options(),
    metrics: SchedulerMetrics = SchedulerMetrics()
  ) {
    self.metrics = metrics
    self.client = client
    self.options = options
    recorder = EventRecorder(
      client: client, component: SchedulerState.name,
      host: "\(SchedulerState.name)-\(options.identity)", style: .series)
  }

  static var now: Int64 { MonotonicClock.nowNanoseconds / 1_000_000 }

  /// Runs until the task is cancelled.
  ///
  /// - Parameter shared: Informers with a `LeaderTerm`. Until it leads, only their handlers run.
  public func run(informers shared: SharedInformers? = nil) async throws {
    let startup = ReconcileScope.current?.beginWork()
    let state = NIOLockedValueBox(SchedulerState())
    // One key, so that waking twice before a look is one look.
    let wake = ReconcileScope.$current.withValue(nil) { WorkQueue<Bool>() }
    let informers = shared ?? SharedInformers(client: client)
    follow(informers, state, wake)
    // After the state's handler, so that no decision on a pod is recorded after its deletion.
    informers.informer(.pods).addHandler { [metrics] in metrics.podChanged($0.old, $0.new) }
    defer { metrics.endTerm() }
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { await informers.run() }
      group.addTask { await recorder.run() }
      try await informers.waitForLeadership()
      metrics.beginTerm { state.withLockedValue { $0.queue.counts } }
      if let scope = ReconcileScope.current {
        state.withLockedValue { $0.queue.postponeAll(now: Self.now) }
        scope.add(
          ReconcileScope.Member {
            let isBusy = state.withLockedValue { $0.hasWork(now: Self.now) }
            return scope.hasSeenWrite && isBusy ? nil : 0
          } expireTimers: {
            state.withLockedValue { $0.queue.retryBindings() }
            wake.add(true, cause: 0)
          })
      }
      startup?.end()
      // Pods that were pending before the scope began are not its work until something changes.
      await ReconcileScope.current?.waitForWrite()
      group.addTask { await decide(state, wake) }
      try await group.waitForAll()
    }
  }

  /// The longest that decisions keep a thread of the cooperative pool without yielding.
  private static let sliceNanoseconds: Int64 = 1_000_000

  private func decide(_ state: NIOLockedValueBox<SchedulerState>, _ wake: WorkQueue<Bool>) async {
    let changedGroups = WorkQueue<ObjectKey>()
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await reportGroups(changedGroups, state) }
      var inFlight = 0
      var cycleStart: Int64 = 0
      while let item = await wake.next() {
        wake.done(item.key)
        let pass = ReconcileScope.current?.beginWork()
        defer { pass?.end() }
        var sliceEnd = MonotonicClock.nowNanoseconds + Self.sliceNanoseconds
        while !Task.isCancelled, let step = nextStep(state, changedGroups, &cycleStart) {
          for (cause, write) in writes(of: step, since: cycleStart, state) {
            if inFlight >= options.maximumBindings {
              await group.next()
              inFlight -= 1
            }
            inFlight += 1
            let work = ReconcileScope.current?.beginWork()
            group.addTask {
              defer { work?.end() }
              await WriteContext.with(WriteCause(revision: cause)) { await write() }
              // A failed write has queued its pods again.
              if state.withLockedValue({ !$0.queue.isEmpty }) {
                wake.add(true, cause: 0, afterMilliseconds: 50)
              }
            }
          }
          guard MonotonicClock.nowNanoseconds >= sliceEnd else { continue }
          await Task.yield()
          sliceEnd = MonotonicClock.nowNanoseconds + Self.sliceNanoseconds
        }
        // For pods whose backoff ends though nothing happens.
        if state.withLockedValue({ !$0.queue.isEmpty }) {
          wake.add(true, cause: 0, afterMilliseconds: 50)
        }
      }
      group.cancelAll()
    }
  }

  /// - Parameter cycleStart: Set to the start of the step, or of the gang trial that it continues.
  private func nextStep(
    _ state: NIOLockedValueBox<SchedulerState>, _ changedGroups: WorkQueue<ObjectKey>,
    _ cycleStart: inout Int64
  ) -> SchedulerState.Step? {
    state.withLockedValue { state in
      defer { state.changedGroups = [:] }
      if state.trial == nil { cycleStart = MonotonicClock.nowNanoseconds }
      let step = state.step(now: Self.now)
      if let attempts = step?.attempts {
        metrics.record { $0.decided(attempts, start: cycleStart, now: MonotonicClock.nowNanoseconds) }
      }
      // Under the lock, so that `reportGroups` never reads a decision before its cause is queued.
      for (key, cause) in state.changedGroups { changedGroups.add(key, cause: cause) }
      return step
    }
  }

  private func writes(
    of step: SchedulerState.Step, since start: Int64, _ state: NIOLockedValueBox<SchedulerState>
  ) -> [(cause: UInt64, write: @Sendable () async -> Void)] {
    func measured(
      _ attempts: [SchedulerState.Attempt], _ write: @escaping @Sendable () async -> Void
    ) -> @Sendable () async -> Void {
      return {
        await write()
        let now = MonotonicClock.nowNanoseconds
        metrics.record { statistics in
          for attempt in attempts { statistics.writesEnded(attempt.pod.uid, start: start, now: now) }
        }
      }
    }
    return switch step {
    case .busy: []
    case .gang(let gang): [(gang.cause, measured(gang.attempts) { await carryOut(gang, state) })]
    case .pods(let attempts):
      attempts.map { attempt in
        (attempt.cause, measured([attempt]) { await carryOut(attempt, state) })
      }
    }
  }

  /// Reports why a pod waits, releases its devices and deletes its victims.
  func report(_ attempt: SchedulerState.Attempt) async {
    let pod = attempt.pod
    // Whoever sees the event finds the condition.
    await tell(attempt)
    recorder.record(
      about: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod.object), .warning,
      reason: "FailedScheduling", message: attempt.message, action: "Scheduling")
    await release(attempt.returned)
    guard let preemption = attempt.preemption else { return }
    let cause = WriteCause(revision: attempt.cause, reason: "preempted by pod \(pod.uid)")
    await WriteContext.with(cause) { await evict(preemption, for: pod) }
  }

  func recordScheduled(_ attempt: SchedulerState.Attempt) {
    metrics.record { $0.bound(attempt.pod.uid, now: MonotonicClock.nowNanoseconds) }
    recorder.record(
      about: ObjectReference(apiVersion: "v1", kind: "Pod", object: attempt.pod.object),
      reason: "Scheduled",
      message: "Successfully assigned \(attempt.pod.key) to \(attempt.decision.node ?? "")",
      action: "Binding")
  }

  private func carryOut(
    _ attempt: SchedulerState.Attempt, _ state: NIOLockedValueBox<SchedulerState>
  ) async {
    let pod = attempt.pod
    if case .awaitVolumes(let node, let steps) = attempt.decision {
      return await carryOut(steps, on: node, for: attempt, state)
    }
    guard case .place(let node, let devices) = attempt.decision else {
      return await report(attempt)
    }
    var made: ObjectKey?
    do {
      for step in devices {
        if let creation = step.creation {
          made = try await make(creation, step.allocation, for: pod)
        } else {
          try await write(step, for: pod)
        }
      }
      _ = try await client.create(
        .pods, namespace: pod.key.namespace, object: pod.binding(to: node),
        subresource: (name: pod.key.name, subresource: "binding"))
      recordScheduled(attempt)
    } catch {
      // One that is gone needs no other try; one that was bound after all shows so by its event.
      let isGone = (error as? APIStatus)?.code == 404
      _ = state.withLockedValue {
        $0.bindingFailed(attempt, retries: !isGone, now: Self.now)
      }
      if !isGone && !Task.isCancelled { logger.warning("binding \(pod.key) to \(node): \(error)") }
      if let made, !isGone { await remove(made, ofUnbound: pod) }
    }
  }

  /// Says in the pod's status why it waits, and which node keeps room for it.
  private func tell(_ attempt: SchedulerState.Attempt) async {
    let key = attempt.pod.key
    var pod = attempt.pod.object
    do {
      while true {
        let status = attempt.status(of: pod, now: .now)
        if status == [:] { return }
        do {
          let patch: JSONValue = [
            "metadata": [
              "uid": .string(attempt.pod.uid),
              "resourceVersion": .string(pod.meta.resourceVersion),
            ], "status": status,
          ]
          _ = try await client.patch(
            .pods, namespace: key.namespace, name: key.name, patch: patch, type: .strategicMerge,
            subresource: "status")
          return
        } catch let error as APIStatus where error.code == 409 {
          pod = try await client.get(.pods, namespace: key.namespace, name: key.name)
          // One that has a node by now does not wait.
          guard pod.meta.uid == attempt.pod.uid, CoreV1.Pod(pod).spec.nodeName.isEmpty else { return }
        }
      }
    } catch {
      logger.debug("\(key): \(error)")
    }
  }
}

extension SchedulerState.Step {
  fileprivate var attempts: [SchedulerState.Attempt] {
    switch self {
    case .busy: []
    case .gang(let gang): gang.attempts
    case .pods(let attempts): attempts
    }
  }
}
