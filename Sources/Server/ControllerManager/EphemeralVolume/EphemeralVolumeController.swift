import JSONDocument
import KubernetesClient
import KubernetesCore

/// The claims of generic ephemeral volumes (KEP-1698). Pure.
enum EphemeralClaims {
  /// The claims that a pod needs made for itself. They go with it.
  static func wanted(by pod: JSONValue) -> [JSONValue] {
    guard !pod.meta.isBeingDeleted, !CoreV1.Pod(pod).isTerminal else { return [] }
    return (pod.at("spec", "volumes")?.arrayValue ?? []).compactMap { volume in
      guard let template = volume.at("ephemeral", "volumeClaimTemplate"), !template.isNull,
        let name = volume["name"]?.stringValue
      else { return nil }
      let owner: JSONValue = [
        "apiVersion": "v1", "kind": "Pod", "name": .string(pod.meta.name),
        "uid": .string(pod.meta.uid), "controller": true, "blockOwnerDeletion": true,
      ]
      var metadata: JSONValue = [
        "name": .string("\(pod.meta.name)-\(name)"), "namespace": .string(pod.meta.namespace),
        "ownerReferences": [owner],
      ]
      for field in ["labels", "annotations"] {
        metadata[field] = template.at("metadata", field)
      }
      return [
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata,
        "spec": template["spec"] ?? [:],
      ]
    }
  }

  /// The name of the volume for which a pod wants this claim.
  static func volume(of claim: JSONValue, in pod: JSONValue) -> Substring {
    claim.meta.name.dropFirst(pod.meta.name.count + 1)
  }
}

/// Makes the claims of pods' generic ephemeral volumes.
struct EphemeralVolumeController: Sendable {
  private let context: ControllerContext
  private let pods: Informer
  private let claims: Informer
  private let queue = WorkQueue<ObjectKey>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = EphemeralVolumeController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    pods = context.informers.informer(.pods)
    claims = context.informers.informer(.persistentVolumeClaims)
    let queue = queue
    pods.addHandler { delta in
      guard let pod = delta.new, !EphemeralClaims.wanted(by: pod).isEmpty else { return }
      queue.add(delta.key, for: delta)
    }
    claims.addHandler { delta in
      guard delta.new == nil, let owner = delta.object.meta.controller, owner.kind == "Pod" else {
        return
      }
      queue.add(
        ObjectKey(namespace: delta.key.namespace, name: owner.name), cause: delta.revision)
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let pod = pods[key] else { return nil }
    for claim in EphemeralClaims.wanted(by: pod) {
      if let present = claims[claim.key], ClaimFacts(present).isOwned(by: pod) { continue }
      do {
        _ = try await context.client.create(
          .persistentVolumeClaims, namespace: key.namespace, object: claim)
      } catch let status as APIStatus where status.reason == "AlreadyExists" {
        let present = try await context.client.get(
          .persistentVolumeClaims, namespace: key.namespace, name: claim.meta.name)
        if ClaimFacts(present).isOwned(by: pod) { continue }
        record(
          pod, claim, "PVC \(claim.key) was not created for pod \(key) (pod is not owner)")
        return .backingOff
      } catch {
        record(pod, claim, error.apiMessage)
        throw error
      }
    }
    return nil
  }

  private func record(_ pod: JSONValue, _ claim: JSONValue, _ message: String) {
    let volume = EphemeralClaims.volume(of: claim, in: pod)
    context.recorder.record(
      about: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod), .warning,
      reason: "FailedBinding", message: "ephemeral volume \(volume): \(message)")
  }
}
