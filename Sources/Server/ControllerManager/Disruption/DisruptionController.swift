import JSONDocument
import KubernetesClient
import KubernetesCore

/// Keeps the status of PodDisruptionBudgets, by which evictions are allowed.
struct DisruptionController: Sendable {
  private let context: ControllerContext
  private let budgets: Informer
  private let pods: Informer
  private let labeledPods: LabelIndex
  /// What pods are made by, by kind.
  private let owners: [String: Informer]
  private let scales: ScaleReader
  private let queue = WorkQueue<ObjectKey>()

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = DisruptionController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    budgets = context.informers.informer(.podDisruptionBudgets)
    pods = context.informers.informer(.pods)
    owners = [
      "Deployment": context.informers.informer(.deployments),
      "ReplicaSet": context.informers.informer(.replicaSets),
      "StatefulSet": context.informers.informer(.statefulSets),
      "ReplicationController": context.informers.informer(.replicationControllers),
    ]
    scales = ScaleReader(context)
    labeledPods = LabelIndex(pods)
    let selectors = SelectorIndex(budgets) { LabelSelector(object: $0.at("spec", "selector")) }
    let queue = queue
    budgets.addHandler { queue.add($0.key, for: $0) }
    pods.addHandler { delta in
      for budget in selectors.objects(selecting: delta) {
        if delta.old.map({ CoreV1.Pod($0).isReady }) != delta.new.map({ CoreV1.Pod($0).isReady }) {
          queue.add(budget.key, cause: delta.revision)
        } else {
          queue.add(budget.key, for: delta)
        }
      }
      let names = selectors.objects(selecting: delta.object).map(\.meta.name)
      // The server evicts no pod of which several budgets speak.
      guard let message = DisruptionPlanner.rivalry(over: delta.object, among: names) else {
        return
      }
      context.recorder.record(
        about: ObjectReference(apiVersion: "v1", kind: "Pod", object: delta.object), .warning,
        reason: "MultiplePodDisruptionBudgets", message: message)
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let budget = budgets[key] else { return nil }
    let selector = LabelSelector(object: budget.at("spec", "selector"))
    let selected = labeledPods.objects(in: key.namespace, matching: selector)
    report(selected, of: budget)
    let scale: Int
    do {
      scale = DisruptionPlanner.needsScale(budget) ? try await self.scale(of: selected) : 0
    } catch let error as APIStatus where ![429, 503, 504].contains(error.code) {
      try await fail(budget, error.message)
      return nil
    }
    let plan = DisruptionPlanner(budget: budget, pods: selected, scale: scale, now: .now).plan()
    if let status = plan.status {
      try await context.updateStatusIfPresent(.podDisruptionBudgets, of: budget, to: status)
    }
    // A time in the status may be any.
    return plan.waitMilliseconds.map { .after(milliseconds: min($0, 3_600_000) + 1) }
  }

  /// Says where a budget protects nobody, or where nobody can tell how many pods there should be.
  private func report(_ pods: [JSONValue], of budget: JSONValue) {
    let reference = ObjectReference(
      apiVersion: "policy/v1", kind: "PodDisruptionBudget", object: budget)
    if pods.isEmpty {
      context.recorder.record(
        about: reference, reason: "NoPods", message: "No matching pods found")
    }
    guard DisruptionPlanner.needsScale(budget), pods.contains(where: { $0.meta.controller == nil })
    else { return }
    let selector = GoFormat.text(selector: budget.at("spec", "selector"))
    context.recorder.record(
      about: reference, .warning, reason: "UnmanagedPods",
      message: "Pods selected by this PodDisruptionBudget (selector: \(selector)) were found to be "
        + "unmanaged. As a result, the status of the PDB cannot be calculated correctly, which may "
        + "result in undefined behavior. To account for these pods please set "
        + "\".spec.minAvailable\" field of the PDB to an integer value.")
  }

  private func fail(_ budget: JSONValue, _ message: String) async throws {
    guard let status = DisruptionPlanner.failure(of: budget, message, now: .now) else { return }
    context.recorder.record(
      about: ObjectReference(apiVersion: "policy/v1", kind: "PodDisruptionBudget", object: budget),
      .warning, reason: "CalculateExpectedPodCountFailed",
      message: "Failed to calculate the number of expected pods: \(message)")
    try await context.updateStatusIfPresent(.podDisruptionBudgets, of: budget, to: status)
  }

  /// The sum of what the pods' owners ask for; those without an owner do not count.
  ///
  /// - Throws: `APIStatus` where an owner does not say.
  private func scale(of pods: [JSONValue]) async throws -> Int {
    var replicas: [String: Int] = [:]
    for pod in pods {
      guard let reference = pod.meta.controller else { continue }
      if replicas[reference.uid] != nil { continue }
      guard var owner = find(reference, pod.meta.namespace) else {
        let scale = try await scales.read(reference, namespace: pod.meta.namespace).scale
        guard scale.meta.uid == reference.uid else {
          throw APIStatus(
            code: 404, reason: "NotFound",
            message: "found no controllers for pod \"\(pod.meta.name)\"")
        }
        replicas[reference.uid] = AutoscalerPlanner.count(scale.at("spec", "replicas")) ?? 0
        continue
      }
      // The Deployment knows how many there shall be while its ReplicaSets change.
      if let above = owner.meta.controller.flatMap({ find($0, pod.meta.namespace) }) {
        owner = above
      }
      let count = AutoscalerPlanner.count(owner.at("spec", "replicas")) ?? 1
      replicas[reference.uid] = replicas[owner.meta.uid] == nil ? count : 0
      if reference.uid != owner.meta.uid { replicas[owner.meta.uid] = 0 }
    }
    return replicas.values.reduce(0, +)
  }

  private func find(_ reference: OwnerReference, _ namespace: String) -> JSONValue? {
    let found = owners[reference.kind]?.get(namespace: namespace, name: reference.name)
    return found?.meta.uid == reference.uid ? found : nil
  }
}
