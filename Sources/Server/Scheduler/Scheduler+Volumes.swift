import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

extension Scheduler {
  /// Says on the claims and volumes of a pod which node it was given. The claims' controller binds
  /// them then, and their events bring the pod back.
  func carryOut(
    _ steps: [VolumeStep], on node: String, for attempt: SchedulerState.Attempt,
    _ state: NIOLockedValueBox<SchedulerState>
  ) async {
    do {
      for step in steps { try await write(step) }
    } catch {
      state.withLockedValue { $0.volumesFailed(attempt, now: Self.now) }
      if !Task.isCancelled { logger.debug("volumes of \(attempt.pod.key) on \(node): \(error)") }
    }
  }

  private func write(_ step: VolumeStep) async throws {
    let key = step.claim
    let claim = try await client.get(
      .persistentVolumeClaims, namespace: key.namespace, name: key.name)
    switch step.target {
    case .node(let node):
      guard !ClaimFacts(claim).isBound else { return }
      var chosen = claim
      chosen.set(.string(node), at: "metadata", "annotations", VolumeAnnotation.selectedNode)
      _ = try await client.update(
        .persistentVolumeClaims, namespace: key.namespace, name: key.name, object: chosen)
    case .volume(let name):
      let volume = try await client.get(.persistentVolumes, namespace: nil, name: name)
      let facts = VolumeFacts(volume)
      guard facts.claimReference == nil || facts.isKept(for: claim) else {
        throw APIStatus.conflict(
          .persistentVolumes, name: name, "the volume was bound to another claim")
      }
      _ = try await client.update(
        .persistentVolumes, namespace: nil, name: name,
        object: VolumeBinding.volume(volume, boundTo: claim))
    }
  }
}
