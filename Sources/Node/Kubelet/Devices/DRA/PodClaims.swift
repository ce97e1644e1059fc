import KubernetesCore

/// The ResourceClaims that a pod names, and the requests that each container uses. Pure.
struct PodClaims: Sendable {
  struct Reference: Sendable, Hashable {
    var name: String
    /// Whether the claim was generated from a template, so that the pod must own it.
    var mustBeOwned: Bool
  }

  /// A container's use of a claim.
  struct Use: Sendable, Hashable {
    var claim: String
    /// Empty for all requests.
    var request: String
  }

  var pod: CoreV1.Pod

  var isEmpty: Bool { pod.spec.resourceClaims.isEmpty && extendedClaim.isEmpty }

  private var extendedClaim: String { pod.status.extendedResourceClaimStatus.resourceClaimName }

  /// - Throws: If the claim of a template has not been created yet.
  func references() throws(DeviceError) -> [Reference] {
    var references: [Reference] = []
    for entry in pod.spec.resourceClaims {
      guard let name = claimName(of: entry) else {
        throw DeviceError("the ResourceClaim for \"\(entry.name)\" has not been created yet")
      }
      references.append(Reference(name: name, mustBeOwned: entry.resourceClaimName.isEmpty))
    }
    references.append(Reference(name: extendedClaim, mustBeOwned: false))
    var seen: Set<String> = [""]
    return references.filter { seen.insert($0.name).inserted }
  }

  func uses(of container: CoreV1.Container) -> [Use] {
    let named = container.resources.claims.map { use in
      let entry = pod.spec.resourceClaims.first { $0.name == use.name }
      return Use(claim: entry.flatMap(claimName) ?? "", request: use.request)
    }
    let extended = pod.status.extendedResourceClaimStatus.requestMappings
      .filter { $0.containerName == container.name }
      .map { Use(claim: extendedClaim, request: $0.requestName) }
    return (named + extended).filter { !$0.claim.isEmpty }
  }

  /// Returns the record of a claim, with nothing prepared.
  ///
  /// - Throws: If the pod may not use the claim.
  func record(of claim: ResourceV1.ResourceClaim, for reference: Reference) throws(DeviceError)
    -> ClaimRecord
  {
    let (name, uid) = (reference.name, pod.metadata.uid)
    guard claim.metadata.controller?.uid == uid || !reference.mustBeOwned else {
      throw DeviceError("ResourceClaim \(name) was not created for this pod")
    }
    guard claim.status.allocation.isPresent else {
      throw DeviceError("ResourceClaim \(name) is not allocated")
    }
    guard claim.status.reservedFor.contains(where: { $0.uid == uid }) else {
      throw DeviceError("ResourceClaim \(name) is not reserved for this pod")
    }
    return ClaimRecord(
      uid: claim.metadata.uid, namespace: pod.metadata.namespace, name: name,
      drivers: Set(claim.status.allocation.devices.results.map(\.driver)).sorted())
  }

  /// Returns nil while the claim is not generated, and an empty name if none is needed.
  private func claimName(of entry: CoreV1.PodResourceClaim) -> String? {
    guard entry.resourceClaimName.isEmpty else { return entry.resourceClaimName }
    return pod.status.resourceClaimStatuses.first { $0.name == entry.name }?.resourceClaimName
  }
}
