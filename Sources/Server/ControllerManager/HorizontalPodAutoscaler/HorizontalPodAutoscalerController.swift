import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Has targets grow and shrink as the metrics of their HorizontalPodAutoscalers say.
struct HorizontalPodAutoscalerController: Sendable {
  /// How often each autoscaler looks; upstream's `--horizontal-pod-autoscaler-sync-period`.
  static let periodMilliseconds: Int64 = 15_000

  private let context: ControllerContext
  private let autoscalers: Informer
  private let pods: LabelIndex
  private let scales: ScaleReader
  private let queue = WorkQueue<ObjectKey>()
  /// By uid.
  private let histories = NIOLockedValueBox<[String: ScalingHistory]>([:])
  /// Of the targets' pods.
  private let selectors = NIOLockedValueBox<[ObjectKey: LabelSelector]>([:])

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = HorizontalPodAutoscalerController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    autoscalers = context.informers.informer(.horizontalPodAutoscalers)
    pods = LabelIndex(context.informers.informer(.pods))
    scales = ScaleReader(context)
    let (queue, histories, selectors) = (queue, histories, selectors)
    autoscalers.addHandler { delta in
      guard let new = delta.new else {
        selectors.withLockedValue { $0[delta.key] = nil }
        histories.withLockedValue { $0[delta.object.meta.uid] = nil }
        return
      }
      // Its own status is no reason to look again before it is time.
      guard delta.old?["spec"] != new["spec"] else { return }
      queue.add(delta.key, cause: delta.revision)
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let autoscaler = autoscalers[key], !autoscaler.meta.isBeingDeleted else { return nil }
    defer {
      // The handler of the deletion may have run before this pass stored its selector and history.
      if autoscalers[key]?.meta.uid != autoscaler.meta.uid {
        selectors.withLockedValue { $0[key] = nil }
        histories.withLockedValue { $0[autoscaler.meta.uid] = nil }
      }
    }
    // A requeue would keep the cause of this pass, and later ones are caused by the clock.
    queue.add(key, cause: 0, afterMilliseconds: Self.periodMilliseconds)
    var cause = await WriteContext.resolve()
    if cause.revision == 0 { cause.reason = "periodic autoscaler reading" }
    try await WriteContext.with(cause) { try await scale(autoscaler, key) }
    return nil
  }

  private func scale(_ autoscaler: JSONValue, _ key: ObjectKey) async throws {
    let reference = OwnerReference(autoscaler.at("spec", "scaleTargetRef") ?? [:])
    let now = Timestamp.now
    let target: GroupVersionResource
    let scale: JSONValue
    do {
      (target, scale) = try await scales.read(reference, namespace: key.namespace)
    } catch let error as APIStatus {
      try await fail(
        autoscaler, "FailedGetScale",
        "the HPA controller was unable to get the target's current scale: \(error.message)",
        event: error.message, now: now)
      return
    }
    let planner = AutoscalerPlanner(
      autoscaler: autoscaler,
      currentReplicas: AutoscalerPlanner.count(scale.at("spec", "replicas")) ?? 0, now: now)
    var metrics: [AutoscalerPlanner.Metric] = []
    var obstacle: AutoscalerPlanner.Problem?
    if planner.ground == .metrics {
      do {
        metrics = try await evaluate(autoscaler, scale, planner)
      } catch let problem as AutoscalerPlanner.Problem { obstacle = problem }
    }
    let plan = histories.withLockedValue {
      planner.plan(
        metrics, obstacle: obstacle, &$0[autoscaler.meta.uid, default: ScalingHistory()])
    }
    report(metrics, plan, on: autoscaler)
    let isRescaled = plan.replicas != planner.currentReplicas
    if isRescaled {
      let cause = planner.cause(of: plan, metrics, specRevision: WriteContext.cause)
      do {
        try await WriteContext.with(cause) {
          try await rescale(scale, of: target, reference.name, to: plan.replicas)
        }
      } catch let error as APIStatus {
        try await fail(
          autoscaler, "FailedUpdateScale",
          "the HPA controller was unable to update the target scale: \(error.message)",
          event: "New size: \(plan.replicas); reason: \(plan.reason); error: \(error.message)",
          eventReason: "FailedRescale", now: now)
        return
      }
      histories.withLockedValue {
        $0[autoscaler.meta.uid]?.change(
          from: planner.currentReplicas, to: plan.replicas, at: now,
          keepingSeconds: planner.longestSeconds)
      }
      record(
        autoscaler, .normal, "SuccessfulRescale",
        "New size: \(plan.replicas); reason: \(plan.reason)")
    }
    try await context.updateStatusIfPresent(
      .horizontalPodAutoscalers, of: autoscaler,
      to: planner.status(after: plan, isRescaled: isRescaled))
  }

  /// - Throws: `AutoscalerPlanner.Problem` where it is not clear which pods are meant.
  private func evaluate(
    _ autoscaler: JSONValue, _ scale: JSONValue, _ planner: AutoscalerPlanner
  ) async throws -> [AutoscalerPlanner.Metric] {
    let entries = autoscaler.at("spec", "metrics")?.arrayValue ?? []
    let text = scale.at("status", "selector")?.stringValue ?? ""
    guard !text.isEmpty, let selector = try? LabelSelector(parsing: text) else {
      throw AutoscalerPlanner.Problem(
        reason: "InvalidSelector", message: "the HPA target's scale is missing a selector")
    }
    let selected = pods.objects(in: autoscaler.meta.namespace, matching: selector)
    let all = selectors.withLockedValue { selectors in
      selectors[autoscaler.key] = selector
      return selectors
    }
    if let problem = AutoscalerPlanner.ambiguity(of: text, selecting: selected, among: all) {
      throw problem
    }
    let source = AutoscalerMetrics(
      client: context.client, namespace: autoscaler.meta.namespace, selector: text,
      calculator: ReplicaCalculator(
        pods: selected, currentReplicas: planner.currentReplicas, tolerance: planner.tolerance,
        now: planner.now))
    var metrics: [AutoscalerPlanner.Metric] = []
    for entry in entries { metrics.append(await source.evaluate(entry)) }
    return metrics
  }

  /// The scale was read a moment ago: somebody who has changed it since comes first.
  private func rescale(
    _ scale: JSONValue, of target: GroupVersionResource, _ name: String, to replicas: Int
  ) async throws {
    var scale = scale
    scale.set(JSONValue(replicas), at: "spec", "replicas")
    _ = try await context.client.update(
      target, namespace: scale.meta.namespace, name: name, object: scale, subresource: "scale")
  }

  private func report(
    _ metrics: [AutoscalerPlanner.Metric], _ plan: AutoscalerPlanner.Plan, on autoscaler: JSONValue
  ) {
    for metric in metrics {
      guard case .failure(let problem) = metric.result else { continue }
      record(autoscaler, .warning, problem.reason, problem.message)
    }
    guard let problem = plan.problem else { return }
    guard !problem.subject.isEmpty else {
      for reason in [problem.reason, "FailedComputeMetricsReplicas"] {
        record(autoscaler, .warning, reason, problem.message)
      }
      return
    }
    let failed = metrics.count { if case .failure = $0.result { true } else { false } }
    record(
      autoscaler, .warning, "FailedComputeMetricsReplicas",
      "invalid metrics (\(failed) invalid out of \(metrics.count)), first error is: failed to get "
        + "\(problem.subject): \(problem.message)")
  }

  private func fail(
    _ autoscaler: JSONValue, _ reason: String, _ message: String, event: String,
    eventReason: String? = nil, now: Timestamp
  ) async throws {
    record(autoscaler, .warning, eventReason ?? reason, event)
    let planner = AutoscalerPlanner(autoscaler: autoscaler, currentReplicas: 0, now: now)
    try await context.updateStatusIfPresent(
      .horizontalPodAutoscalers, of: autoscaler, to: planner.status(failed: reason, message))
  }

  private func record(
    _ autoscaler: JSONValue, _ kind: RecordedEvent.Kind, _ reason: String, _ message: String
  ) {
    context.recorder.record(
      about: ObjectReference(
        apiVersion: "autoscaling/v2", kind: "HorizontalPodAutoscaler", object: autoscaler),
      kind, reason: reason, message: message)
  }
}
