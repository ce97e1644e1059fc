import JSONDocument
import KubernetesClient
import KubernetesCore

extension Scheduler {
  /// Gives a claim its devices, and keeps them for the pod.
  ///
  /// - Throws: `APIStatus`; of code 409 where the claim has changed meanwhile.
  func write(_ step: DeviceStep, for pod: SchedulingPod) async throws {
    let key = step.claim
    var claim = try await client.get(.resourceClaims, namespace: key.namespace, name: key.name)
    if step.allocation != nil, !claim.meta.finalizers.contains(DeviceClaims.finalizer) {
      claim.set(
        .array((claim.meta.finalizers + [DeviceClaims.finalizer]).map { .string($0) }),
        at: "metadata", "finalizers")
      claim = try await client.update(
        .resourceClaims, namespace: key.namespace, name: key.name, object: claim)
    }
    if let allocation = step.allocation {
      guard claim.at("status", "allocation") == nil else {
        throw APIStatus.conflict(.resourceClaims, name: key.name, "devices were allocated to it concurrently")
      }
      claim.set(allocation, at: "status", "allocation")
      claim.set(
        .string(Timestamp.now.rfc3339()), at: "status", "allocation", "allocationTimestamp")
    }
    let users = claim.at("status", "reservedFor")?.arrayValue ?? []
    guard !users.contains(where: { $0["uid"]?.stringValue == pod.uid }) else { return }
    let user: JSONValue = [
      "resource": "pods", "name": .string(pod.key.name), "uid": .string(pod.uid),
    ]
    claim.set(.array(users + [user]), at: "status", "reservedFor")
    _ = try await client.update(
      .resourceClaims, namespace: key.namespace, name: key.name, object: claim,
      subresource: "status")
  }

  /// Releases devices that were allocated for pods without a node.
  func release(_ held: [DeviceSnapshot.Return]) async {
    for item in held {
      switch item {
      case .devices(let claim): await giveBack(claim)
      case .claim(let claim): await remove(claim)
      }
    }
  }

  /// Takes the devices of a claim back that keep its only pod from all nodes.
  func giveBack(_ key: ObjectKey) async {
    do {
      var claim = try await client.get(.resourceClaims, namespace: key.namespace, name: key.name)
      claim["status"] = [:]
      _ = try await client.update(
        .resourceClaims, namespace: key.namespace, name: key.name, object: claim,
        subresource: "status")
    } catch {
      logger.debug("cannot release the devices of \(key): \(error)")
    }
  }

  /// Makes the claim for devices that a pod asks for as resources, with the devices, and names it in the
  /// pod's status: the node's agent finds by that which containers get which.
  func make(
    _ creation: DeviceStep.Creation, _ allocation: JSONValue?, for pod: SchedulingPod
  ) async throws -> ObjectKey {
    let claim = try await client.create(
      .resourceClaims, namespace: pod.key.namespace, object: creation.object)
    do {
      try await write(DeviceStep(claim: claim.key, allocation: allocation), for: pod)
      let status: JSONValue = [
        "requestMappings": creation.mappings, "resourceClaimName": .string(claim.meta.name),
      ]
      _ = try await client.patch(
        .pods, namespace: pod.key.namespace, name: pod.key.name,
        patch: [
          "metadata": ["uid": .string(pod.uid)], "status": ["extendedResourceClaimStatus": status],
        ], type: .strategicMerge, subresource: "status")
    } catch {
      await remove(claim.key)
      throw error
    }
    return claim.key
  }

  /// Removes the claim that was made for a pod, unless the pod has its node after all.
  func remove(_ key: ObjectKey, ofUnbound pod: SchedulingPod) async {
    let found = try? await client.get(.pods, namespace: pod.key.namespace, name: pod.key.name)
    // Where nobody answers, the pod's next try finds the claim.
    guard let found, found.meta.uid == pod.uid, CoreV1.Pod(found).spec.nodeName.isEmpty else { return }
    await remove(key)
  }

  /// Removes a claim with its devices.
  func remove(_ key: ObjectKey) async {
    do {
      var claim = try await client.get(.resourceClaims, namespace: key.namespace, name: key.name)
      let others = claim.meta.finalizers.filter { $0 != DeviceClaims.finalizer }
      if others.count < claim.meta.finalizers.count {
        claim.set(.array(others.map { .string($0) }), at: "metadata", "finalizers")
        _ = try await client.update(
          .resourceClaims, namespace: key.namespace, name: key.name, object: claim)
      }
      try await client.delete(
        .resourceClaims, namespace: key.namespace, name: key.name,
        options: DeleteOptions(preconditionUID: claim.meta.uid))
    } catch {
      logger.debug("cannot delete claim \(key): \(error)")
    }
  }
}
