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

    public init(maximumBindings: Int = 64, identity: String = "") {
      precondition(maximumBindings > 0)
      self.maximumBindings = maximumBindings
      self.identity = identity
    }
  }

  let client: any KubernetesClient
  let recorder: EventRecorder
  private let options: Options
  let logger = Logger(label: "taffrail.scheduler")

  public init(client: any KubernetesClient, options: Options = Options()) {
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
    let state = NIOLockedValueBox(SchedulerState())
    // One key, so that waking twice before a look is one look.
    let wake = WorkQueue<Bool>()
    let informers = shared ?? SharedInformers(client: client)
    follow(informers, state, wake)
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { await informers.run() }
      group.addTask { await recorder.run() }
      try await informers.waitForLeadership()
      group.addTask { await decide(state, wake) }
      try await group.waitForAll()
    }
  }

  private func decide(_ state: NIOLockedValueBox<SchedulerState>, _ wake: WorkQueue<Bool>) async {
    await withTaskGroup(of: Void.self) { group in
      var bindings = 0
      while let item = await wake.next() {
        wake.done(item.key)
        while !Task.isCancelled,
          let attempt = state.withLockedValue({ $0.next(now: Self.now) })
        {
          if bindings >= options.maximumBindings {
            await group.next()
            bindings -= 1
          }
          bindings += 1
          group.addTask {
            await WriteContext.$cause.withValue(attempt.cause) { await carryOut(attempt, state) }
          }
        }
        // For pods whose backoff ends though nothing happens.
        if state.withLockedValue({ !$0.queue.isEmpty }) {
          wake.add(true, cause: 0, afterMilliseconds: 50)
        }
      }
      group.cancelAll()
    }
  }

  private func carryOut(
    _ attempt: SchedulerState.Attempt, _ state: NIOLockedValueBox<SchedulerState>
  ) async {
    let pod = attempt.pod
    let reference = ObjectReference(apiVersion: "v1", kind: "Pod", object: pod.object)
    if case .awaitVolumes(let node, let steps) = attempt.decision {
      return await carryOut(steps, on: node, for: attempt, state)
    }
    guard case .place(let node, let devices) = attempt.decision else {
      // Whoever sees the event finds the condition.
      await tell(attempt)
      recorder.record(
        about: reference, .warning, reason: "FailedScheduling", message: attempt.message,
        action: "Scheduling")
      switch attempt.returned {
      case .devices(let claim): await giveBack(claim)
      case .claim(let claim): await remove(claim)
      case nil: break
      }
      if let preemption = attempt.preemption { await evict(preemption, for: pod) }
      return
    }
    let binding: JSONValue = [
      "apiVersion": "v1", "kind": "Binding",
      "metadata": [
        "name": .string(pod.key.name), "namespace": .string(pod.key.namespace),
        "uid": .string(pod.uid),
      ],
      "target": ["kind": "Node", "name": .string(node)],
    ]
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
        .pods, namespace: pod.key.namespace, object: binding,
        subresource: (name: pod.key.name, subresource: "binding"))
      recorder.record(
        about: reference, reason: "Scheduled",
        message: "Successfully assigned \(pod.key) to \(node)", action: "Binding")
    } catch {
      // One that is gone needs no other try; one that was bound after all shows so by its event.
      let isGone = (error as? APIStatus)?.code == 404
      state.withLockedValue {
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
