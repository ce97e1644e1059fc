import JSONDocument
import KubernetesClient
import KubernetesCore

/// Carries out Deployments by ReplicaSets, one for each pod template.
struct DeploymentController: Sendable {
  private let context: ControllerContext
  private let deployments: Informer
  private let replicaSets: OwnedObjects
  private let pods: Informer
  private let queue = WorkQueue<ObjectKey>()
  private let causes: CauseTracker

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = DeploymentController(context)
    return { await controller.run() }
  }

  init(_ context: ControllerContext) {
    self.context = context
    deployments = context.informers.informer(.deployments)
    replicaSets = OwnedObjects(.replicaSets, of: .deployment, context)
    pods = context.informers.informer(.pods)
    pods.addIndex(SharedIndex.owner, StandardIndex.ownerUID)
    let selectors = SelectorIndex(deployments) { PodOwnerKind.deployment.selector(of: $0) }
    causes = CauseTracker(owners: deployments)
    let (queue, deployments, replicaSets, causes) = (queue, deployments, replicaSets.informer, causes)
    deployments.addHandler { queue.add($0.key, for: $0) }
    replicaSets.addHandler { delta in
      for object in [delta.new, delta.old] {
        guard let owner = PodOwnerKind.deployment.owner(of: object) else { continue }
        causes.update(owner) {
          $0.progressed(at: delta.revision)
          if delta.old != nil, delta.changesDesiredState {
            $0.slotChanged(delta.key.name, at: delta.revision)
          }
        }
        queue.wake(owner, by: delta.revision)
      }
      guard let orphan = delta.new, orphan.meta.controller == nil else { return }
      for deployment in selectors.objects(selecting: orphan) {
        queue.add(deployment.key, cause: delta.revision)
      }
    }
    // Recreate waits for the last old pod to go.
    pods.addHandler { delta in
      guard delta.new == nil || CoreV1.Pod(delta.object).isTerminal,
        let owner = PodOwnerKind.replicaSet.owner(of: delta.object),
        let deployment = PodOwnerKind.deployment.owner(of: replicaSets[owner])
      else { return }
      queue.wake(deployment, by: delta.revision)
    }
  }

  func run() async {
    await context.run(queue, reconcile: reconcile)
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let deployment = deployments[key] else { return nil }
    let owned = try await replicaSets.claim(for: deployment)
    var running: Set<String> = []
    if deployment.at("spec", "strategy", "type") == "Recreate" {
      for replicaSet in owned {
        let mine = pods.list(index: SharedIndex.owner, value: replicaSet.meta.uid)
        if mine.contains(where: { $0.isControlled(by: replicaSet) && !CoreV1.Pod($0).isTerminal }) {
          running.insert(replicaSet.meta.uid)
        }
      }
    }
    var planner = DeploymentPlanner(
      deployment: deployment, replicaSets: owned, runningOwners: running, now: .now)
    planner.imitatesUpstream = context.options.imitatesUpstream
    var current = deployment
    var versions = Dictionary(
      owned.map { ($0.meta.name, $0.meta.resourceVersion) }, uniquingKeysWith: { $1 })
    for action in planner.plan() {
      let holds = try await WriteContext.with(await cause(of: action, deployment)) {
        try await carryOut(action, on: &current, &versions, planner: planner)
      }
      guard holds else { return nil }
    }
    return planner.recheckMilliseconds.map { .after(milliseconds: $0) }
  }

  /// Attributes every step of a rollout to the spec change that began it, and a repair to the edit
  /// or deletion of the ReplicaSet.
  private func cause(of action: DeploymentAction, _ object: JSONValue) async -> WriteCause {
    func progress(_ status: JSONValue?) -> JSONValue? {
      Conditions.find("Progressing", in: status)?["reason"]
    }
    let deployment = AppsV1.Deployment(object)
    let before = progress(deployment.status.json)
    switch action {
    case .createReplicaSet(let replicaSet):
      return await causes.causes(of: object).cause(of: replicaSet.meta.name)
    case .patchReplicaSet(let name, _, _):
      let isRolledOut =
        before == "NewReplicaSetAvailable"
        && deployment.status.observedGeneration == deployment.metadata.generation
      return await causes.causes(of: object).cause(of: isRolledOut ? name : nil)
    case .deleteReplicaSet, .rollBack: return await causes.causes(of: object).spec
    case .updateStatus(let status, _):
      if progress(status) == "ProgressDeadlineExceeded", progress(status) != before {
        let seconds = deployment.spec.progressDeadlineSeconds ?? 600
        return WriteCause(reason: "no progress for progressDeadlineSeconds (\(seconds) s)")
      }
      return await causes.cause(ofStatus: status, of: object)
    }
  }

  /// - Parameter versions: of the ReplicaSets that the plan was made from, by name.
  /// - Returns: whether the rest of the plan still holds.
  private func carryOut(
    _ action: DeploymentAction, on current: inout JSONValue, _ versions: inout [String: String],
    planner: DeploymentPlanner
  ) async throws -> Bool {
    let namespace = current.meta.namespace
    let name = current.meta.name
    switch action {
    case .createReplicaSet(let object):
      return try await create(object, for: current, planner: planner)
    case .patchReplicaSet(let replicaSet, var patch, let scale):
      if scale != nil, let version = versions[replicaSet] {
        // A plan made from old observations fails instead of undoing what is newer, or of telling
        // twice what was done once.
        patch.set(.string(version), at: "metadata", "resourceVersion")
      }
      let written = try await context.client.patch(
        .replicaSets, namespace: namespace, name: replicaSet, patch: patch, type: .merge,
        subresource: nil)
      versions[replicaSet] = written.meta.resourceVersion
      if let scale { report(scale, of: replicaSet, current) }
    case .deleteReplicaSet(let replicaSet):
      _ = try await ignoringNotFound {
        try await context.client.delete(
          .replicaSets, namespace: namespace, name: replicaSet, options: DeleteOptions())
      }
    case .updateStatus(let status, let revision):
      var changed = current
      changed["status"] = status
      if let revision {
        // With the status: as a change of the Deployment it would raise the generation.
        changed.set(
          .string(String(revision)), at: "metadata", "annotations", DeploymentKeys.revision)
      }
      current = try await context.client.update(
        .deployments, namespace: namespace, name: name, object: changed, subresource: "status")
    case .rollBack(let changed, let severity, let reason, let message):
      current = try await context.client.update(
        .deployments, namespace: namespace, name: name, object: changed)
      record(current, severity, reason, message)
    }
    return true
  }

  private func record(
    _ deployment: JSONValue, _ severity: RecordedEvent.Kind, _ reason: String, _ message: String
  ) {
    context.recorder.record(
      about: PodOwnerKind.deployment.eventReference(to: deployment), severity, reason: reason,
      message: message)
  }

  private func report(_ scale: DeploymentAction.Scale, of replicaSet: String, _ current: JSONValue)
  {
    let direction = scale.to > scale.from ? "up" : "down"
    record(
      current, .normal, "ScalingReplicaSet",
      "Scaled \(direction) replica set \(replicaSet) from \(scale.from) to \(scale.to)")
  }

  /// - Returns: false where it was there, only the informer does not show it yet: its event comes.
  private func create(_ object: JSONValue, for current: JSONValue, planner: DeploymentPlanner)
    async throws -> Bool
  {
    let namespace = current.meta.namespace
    do {
      _ = try await context.client.create(.replicaSets, namespace: namespace, object: object)
      let size = Int(count: object.at("spec", "replicas")?.intValue ?? 0)
      if size > 0 { report(.init(from: 0, to: size), of: object.meta.name, current) }
      return true
    } catch let error as APIStatus where error.reason == "AlreadyExists" {
      let existing = try await context.client.get(
        .replicaSets, namespace: namespace, name: object.meta.name)
      let isOurs =
        existing.meta.controller?.uid == current.meta.uid
        && PodTemplate.equal(
          existing.at("spec", "template") ?? [:], planner.deployment.template)
      if isOurs { return false }
      // Two templates with one hash: the count makes another one.
      var status = current["status"] ?? [:]
      status["collisionCount"] = .int((status["collisionCount"]?.intValue ?? 0) &+ 1)
      try await context.updateStatus(.deployments, of: current, to: status)
      throw error
    } catch let error as APIStatus where !error.saysNamespaceIsTerminating {
      // A quota or a policy, mostly: whoever asked for the update must get to know.
      let reason = "ReplicaSetCreateError"
      let message =
        "Failed to create new replica set \"\(object.meta.name)\": \(error.message)"
      record(current, .warning, reason, message)
      // That error is thrown, also where the status cannot be written.
      _ = try? await context.updateStatus(
        .deployments, of: current, to: planner.status(progress: "False", reason, message))
      throw error
    }
  }
}
