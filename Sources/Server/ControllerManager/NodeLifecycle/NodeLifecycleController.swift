import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Notices nodes that fell silent, taints them, and evicts their pods when their time is up.
struct NodeLifecycleController: Sendable {
  private let context: ControllerContext
  private let nodes: Informer
  private let pods: Informer
  private let leases: Informer
  private let queue = WorkQueue<String>()
  private let planner: NIOLockedValueBox<NodeLifecyclePlanner>
  /// Evictions are reported under a name of their own.
  private let evictions: EventRecorder
  private let planned = NIOLockedValueBox(PlannedEvictions())
  private let causes: NIOLockedValueBox<EvictionCauses> = NIOLockedValueBox(EvictionCauses())
  private let clock: NIOLockedValueBox<MonitorClock>
  private static let leaseNamespace: String = "kube-node-lease"

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = NodeLifecycleController(context)
    return { await controller.run() }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    nodes = context.informers.informer(.nodes)
    pods = context.informers.informer(.pods)
    leases = context.informers.informer(.leases)
    planner = NIOLockedValueBox(
      NodeLifecyclePlanner(
        gracePeriodMilliseconds: context.options.nodeGracePeriodSeconds * 1_000))
    planner.withLockedValue {
      $0.distrustsImportedStatus = !context.options.isFork
      $0.pacesEvictions = !context.options.isFork
    }
    clock = NIOLockedValueBox(
      MonitorClock(periodMilliseconds: context.options.nodeMonitorMilliseconds))
    evictions = EventRecorder(client: context.client, component: "taint-eviction-controller")
    pods.addIndex(SharedIndex.node, StandardIndex.nodeName)
    let (queue, planner, nodes, causes) = (queue, planner, nodes, causes)
    nodes.addHandler { delta in
      causes.withLockedValue {
        $0.observe(delta.new, named: delta.key.name, revision: delta.revision)
      }
      if delta.new == nil { planner.withLockedValue { $0.forget(delta.key.name) } }
      if delta.new == nil || delta.old == nil {
        let isNew = delta.new != nil
        let name = delta.key.name
        context.recorder.record(
          about: ObjectReference(apiVersion: "v1", kind: "Node", object: delta.object),
          reason: isNew ? "RegisteredNode" : "RemovingNode",
          message: "Node \(name) event: "
            + (isNew ? "Registered Node \(name) in" : "Removing Node \(name) from") + " Controller")
      }
      queue.add(delta.key.name, cause: delta.revision)
    }
    let (planned, evictions) = (planned, evictions)
    pods.addHandler { delta in
      if delta.new == nil, planned.withLockedValue({ $0.isCalledOff(delta.object, .stays) }) {
        Self.reportCalledOff(delta.object, evictions)
      }
      // On a tainted node, these fields decide about the pod's eviction.
      guard let pod = delta.new, !CoreV1.Pod(pod).spec.nodeName.isEmpty,
        CoreV1.Pod(pod).spec.nodeName != delta.old.map({ CoreV1.Pod($0).spec.nodeName })
          || pod.at("spec", "tolerations") != delta.old?.at("spec", "tolerations"),
        let node = nodes.get(name: CoreV1.Pod(pod).spec.nodeName),
        node.at("spec", "taints")?.arrayValue?.isEmpty == false
      else { return }
      queue.add(node.meta.name, cause: delta.revision)
    }
  }

  private func run() async {
    let period = Duration.milliseconds(context.options.nodeMonitorMilliseconds)
    // What becomes of one node depends on how the others are.
    lookAtAll()
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await evictions.run() }
      group.addTask {
        await context.run(queue, workers: 2, reconcile: reconcile)
      }
      group.addTask {
        while await Tick.next(period) {
          for node in lookAtAll() {
            queue.add(node.meta.name, cause: UInt64(node.meta.resourceVersion) ?? 0)
          }
        }
      }
    }
  }

  /// Advances the clock and returns the nodes that are silent or not ready. The others are
  /// reconciled only on events.
  @discardableResult private func lookAtAll() -> [JSONValue] {
    clock.withLockedValue {
      $0.tick(monotonicMilliseconds: MonotonicClock.nowNanoseconds / 1_000_000)
    }
    return nodes.list().filter { isSilent($0) || !CoreV1.Node($0).isReady }
  }

  /// - Parameter lease: Used instead of the informer's.
  private func isSilent(_ node: JSONValue, lease: JSONValue? = nil) -> Bool {
    let lease = lease ?? leases.get(namespace: Self.leaseNamespace, name: node.meta.name)
    let now = clock.withLockedValue { $0.now }
    return planner.withLockedValue { $0.isSilent(node, lease: lease, now: now) }
  }

  /// Checks the Lease with a linearizable read, because the informer may lag.
  private func isConfirmedSilent(_ node: JSONValue) async throws -> Bool {
    let lease = try await ignoringNotFound {
      try await context.client.get(.leases, namespace: Self.leaseNamespace, name: node.meta.name)
    }
    return isSilent(node, lease: lease)
  }

  @Sendable private func reconcile(_ name: String) async throws -> Requeue? {
    guard var node = nodes.get(name: name) else { return nil }
    let now = Timestamp.now
    if isSilent(node), let status = NodeLifecyclePlanner.silentStatus(node, now: now.rfc3339()),
      try await isConfirmedSilent(node)
    {
      let silent = node
      let cause = WriteCause(
        reason: CoreV1.Node(node).awaitsHost
          ? "no heartbeat since the import"
          : "no heartbeat for \(context.options.nodeGracePeriodSeconds) s")
      node = try await WriteContext.with(cause) {
        try await context.updateStatus(.nodes, of: silent, to: status)
      }
      await WriteContext.with(WriteCause(versionOf: node)) {
        context.recorder.record(
          about: ObjectReference(apiVersion: "v1", kind: "Node", object: silent),
          reason: "NodeNotReady", message: "Node \(name) status is now: NodeNotReady")
      }
    }
    let current = node
    return try await WriteContext.with(WriteCause(versionOf: current)) {
      try await enforceConditions(of: current, now: now)
    }
  }

  /// Updates the node's taints and labels, then its pods.
  private func enforceConditions(of known: JSONValue, now: Timestamp) async throws -> Requeue? {
    var node = known
    let name = node.meta.name
    let evicts = planner.withLockedValue {
      $0.evicts(known, now: MonotonicClock.nowNanoseconds / 1_000_000)
    }
    var patch: JSONValue = [:]
    if let taints = NodeLifecyclePlanner.taints(node, evicts: evicts, now: now.rfc3339()) {
      patch["spec"] = ["taints": .array(taints)]
    }
    let labels = NodeLifecyclePlanner.missingLabels(node)
    if !labels.isEmpty { patch["metadata"] = ["labels": JSONValue(strings: labels)] }
    if patch != [:] {
      patch.set(.string(node.meta.resourceVersion), at: "metadata", "resourceVersion")
      node = try await context.client.patch(
        .nodes, namespace: nil, name: name, patch: patch, type: .merge, subresource: nil)
    }
    let ready = CoreV1.Node(node).readyCondition?.status
    let mine = pods.list(index: SharedIndex.node, value: name)
    if ready == "Unknown" { try await markNotReady(mine, now: now) }
    return try await evict(mine, from: node, now: now)
  }

  /// Pods of a silent node serve no more, as far as anybody can tell.
  private func markNotReady(_ pods: [JSONValue], now: Timestamp) async throws {
    for pod in pods where CoreV1.Pod(pod).isReady {
      var status = pod["status"] ?? [:]
      let conditions = (status["conditions"]?.arrayValue ?? []).map { condition in
        guard condition["type"] == "Ready" else { return condition }
        var condition = condition
        condition["status"] = "False"
        condition["lastTransitionTime"] = .string(now.rfc3339())
        return condition
      }
      status["conditions"] = .array(conditions)
      try await context.updateStatusIfPresent(.pods, of: pod, to: status)
      context.recorder.record(
        about: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod), .warning,
        reason: "NodeNotReady", message: "Node is not ready")
    }
  }

  private static func reportCalledOff(_ pod: JSONValue, _ evictions: EventRecorder) {
    evictions.record(
      about: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod),
      reason: "TaintManagerEviction", message: "Cancelling deletion of Pod \(pod.key)")
  }

  private func evict(_ pods: [JSONValue], from node: JSONValue, now: Timestamp) async throws
    -> Requeue?
  {
    let given = node.at("spec", "taints")?.arrayValue ?? []
    let taints = planner.withLockedValue { $0.dated(given, of: node.meta.name, now: now) }
    // After a gap, an unready node gets a new grace period to report that it has recovered.
    let grace = context.options.nodeGracePeriodSeconds * 1_000
    let sinceGap = CoreV1.Node(node).isReady ? nil : context.informers.millisecondsSinceGap
    let reprieve = grace - (sinceGap ?? grace)
    var next: Int64?
    for pod in pods {
      let eviction = NodeLifecyclePlanner.eviction(of: pod, taints: taints, now: now)
        .postponed(byMilliseconds: reprieve)
      if planned.withLockedValue({ $0.isCalledOff(pod, eviction) }) {
        Self.reportCalledOff(pod, evictions)
      }
      switch eviction {
      case .stays: break
      case .later(let milliseconds): next = min(next ?? milliseconds, milliseconds)
      case .now:
        let cause = causes.withLockedValue { $0.cause(of: pod, on: node, taints: taints, now: now) }
        try await WriteContext.with(cause) {
          evictions.record(
            about: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod),
            reason: "TaintManagerEviction", message: "Marking for deletion Pod \(pod.key)")
          try await context.remove(
            pod, reason: "DeletionByTaintManager",
            message: "Taint manager: deleting due to NoExecute taint", now: now)
        }
      }
    }
    // Some are tolerated for longer than clocks count.
    return next.map { .after(milliseconds: min($0, 3_600_000) + 1) }
  }
}
