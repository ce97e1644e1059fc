import JSONDocument
import KubernetesClient
import KubernetesCore

/// Evicts pods from devices that they do not tolerate any longer (KEP-5055).
struct DeviceTaintController: Sendable {
  private static let poolIndex = "pool"

  private let context: ControllerContext
  private let pods: Informer
  private let claims: Informer
  private let slices: Informer
  private let queue = WorkQueue<ObjectKey>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = DeviceTaintController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    pods = context.informers.informer(.pods)
    claims = context.informers.informer(.resourceClaims)
    slices = context.informers.informer(.resourceSlices)
    claims.addIndex(Self.poolIndex, DeviceTaintPlanner.pools)
    slices.addIndex(Self.poolIndex, DeviceTaintPlanner.pools)
    let (queue, claims) = (queue, claims)
    claims.addHandler { delta in
      if delta.new?.at("status", "allocation") != nil {
        queue.wake(delta.key, by: delta.revision)
      }
    }
    slices.addHandler { delta in
      guard DeviceTaintPlanner.evicts(delta.new) else { return }
      for pool in DeviceTaintPlanner.pools(of: delta.object) {
        for claim in claims.list(index: Self.poolIndex, value: pool) {
          queue.add(claim.key, cause: delta.revision)
        }
      }
    }
    pods.addHandler { delta in
      // A claim is kept for a pod before the pod has its node.
      guard let pod = delta.new, !CoreV1.Pod(pod).spec.nodeName.isEmpty,
        CoreV1.Pod(pod).spec.nodeName != delta.old.map({ CoreV1.Pod($0).spec.nodeName })
      else { return }
      let status = pod["status"]
      let entries =
        (pod.at("spec", "resourceClaims")?.arrayValue ?? [])
        + (status?["resourceClaimStatuses"]?.arrayValue ?? [])
        + (status?["extendedResourceClaimStatus"].map { [$0] } ?? [])
      for name in entries.compactMap({ $0["resourceClaimName"]?.stringValue }) {
        queue.wake(ObjectKey(namespace: delta.key.namespace, name: name), by: delta.revision)
      }
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let claim = claims[key] else { return nil }
    let now = Timestamp.now
    let deadline = DeviceTaintPlanner.deadline(of: claim, now: now) { result in
      let pool = DeviceTaintPlanner.name(result["driver"], result["pool"])
      return DeviceTaintPlanner.device(
        result, in: slices.list(index: Self.poolIndex, value: pool))
    }
    guard let deadline else { return nil }
    if let left = Deadline(deadline).remainingMilliseconds(at: now) {
      // Some are tolerated for longer than clocks count.
      return .after(milliseconds: min(left, 3_600_000))
    }
    for user in claim.at("status", "reservedFor")?.arrayValue ?? [] {
      guard user["resource"] == "pods", let name = user["name"]?.stringValue,
        let pod = pods.get(namespace: key.namespace, name: name),
        pod.meta.uid == user["uid"]?.stringValue, !CoreV1.Pod(pod).spec.nodeName.isEmpty,
        !CoreV1.Pod(pod).isTerminal, !pod.meta.isBeingDeleted
      else { continue }
      context.recorder.record(
        about: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod),
        reason: "DeviceTaintManagerEviction", message: "Marking for deletion")
      let reason = "a NoExecute taint on a device of claim \(key.name) is not tolerated any longer"
      let revision = await WriteContext.resolve().revision
      try await WriteContext.with(WriteCause(revision: revision, reason: reason)) {
        try await context.remove(
          pod, reason: "DeletionByDeviceTaintManager",
          message: "Device Taint manager: deleting due to NoExecute taint", now: now)
      }
    }
    return nil
  }
}
