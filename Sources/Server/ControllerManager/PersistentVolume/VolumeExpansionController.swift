import JSONDocument
import KubernetesClient
import KubernetesCore

/// Sees to claims that want more than they have. Volumes out of local folders grow by saying so; of
/// others it tells that whoever provides them is to do it.
struct VolumeExpansionController: Sendable {
  private let context: ControllerContext
  private let claims: Informer
  private let queue = WorkQueue<ObjectKey>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = VolumeExpansionController(context)
    return { await context.run(controller.queue, workers: 1, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    claims = context.informers.informer(.persistentVolumeClaims)
    let queue = queue
    claims.addHandler { delta in
      guard let new = delta.new, VolumeExpansion.isWanted(by: new),
        !(delta.old.map(VolumeExpansion.isWanted) ?? false)
      else { return }
      queue.add(delta.key, cause: delta.revision)
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let claim = claims[key], VolumeExpansion.isWanted(by: claim) else { return nil }
    let name = ClaimFacts(claim).volumeName
    let volume = try await ignoringNotFound {
      try await context.client.get(.persistentVolumes, namespace: nil, name: name)
    }
    guard let volume, VolumeFacts(volume).provisioner == LocalPath.provisioner else {
      record(
        claim, "ExternalExpanding", "waiting for an external controller to expand this PVC")
      return nil
    }
    let grown = VolumeExpansion.volume(volume, for: claim)
    if grown != volume {
      _ = try await context.client.update(
        .persistentVolumes, namespace: nil, name: name, object: grown)
    }
    try await context.updateStatusIfPresent(
      .persistentVolumeClaims, of: claim, to: VolumeExpansion.status(of: claim))
    record(claim, "VolumeResizeSuccessful", "ExpandVolume succeeded for volume \(name)")
    return nil
  }

  private func record(_ claim: JSONValue, _ reason: String, _ message: String) {
    context.recorder.record(
      about: ObjectReference(apiVersion: "v1", kind: "PersistentVolumeClaim", object: claim),
      reason: reason, message: message)
  }
}
