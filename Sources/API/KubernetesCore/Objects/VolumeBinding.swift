import JSONDocument

/// Both sides of a binding as they are once it is complete. Pure.
package enum VolumeBinding {
  /// The volume with its reference to the claim. Unchanged where it is bound to it already.
  package static func volume(_ volume: JSONValue, boundTo claim: JSONValue) -> JSONValue {
    let facts = VolumeFacts(volume)
    let isKept = facts.claimKey == claim.key
    guard !isKept || facts.claimUID != claim.meta.uid else { return volume }
    var volume = volume
    volume.set(
      [
        "kind": "PersistentVolumeClaim", "apiVersion": "v1",
        "namespace": .string(claim.meta.namespace), "name": .string(claim.meta.name),
        "uid": .string(claim.meta.uid), "resourceVersion": .string(claim.meta.resourceVersion),
      ], at: "spec", "claimRef")
    if !isKept {
      volume.set("yes", at: "metadata", "annotations", VolumeAnnotation.boundByController)
    }
    return volume
  }

  /// The volume as it was before a binding that came to nothing: one that its maker had kept for a
  /// claim stays kept for it.
  package static func unbound(_ volume: JSONValue) -> JSONValue {
    var volume = volume
    if volume.meta.annotation(VolumeAnnotation.boundByController) != nil {
      volume.set(nil, at: "spec", "claimRef")
      volume.set(nil, at: "metadata", "annotations", VolumeAnnotation.boundByController)
    } else {
      volume.set(nil, at: "spec", "claimRef", "uid")
    }
    return volume
  }

  package static func claim(_ claim: JSONValue, boundTo volume: JSONValue) -> JSONValue {
    var claim = claim
    if ClaimFacts(claim).volumeName != volume.meta.name {
      claim.set(.string(volume.meta.name), at: "spec", "volumeName")
      claim.set("yes", at: "metadata", "annotations", VolumeAnnotation.boundByController)
    }
    if claim.meta.annotation(VolumeAnnotation.bindCompleted) == nil {
      claim.set("yes", at: "metadata", "annotations", VolumeAnnotation.bindCompleted)
    }
    return claim
  }

  /// The claim's status. What the volume offers is taken over when the claim becomes bound; later
  /// its capacity is for those who resize.
  package static func status(of claim: JSONValue, boundTo volume: JSONValue) -> JSONValue {
    var status = claim["status"] ?? [:]
    status["accessModes"] = volume.at("spec", "accessModes")
    guard status["phase"] != "Bound" else { return status }
    status["phase"] = "Bound"
    status["capacity"] = volume.at("spec", "capacity")
    status["currentVolumeAttributesClassName"] = volume.at("spec", "volumeAttributesClassName")
    return status
  }

  /// The status of a claim that has no volume: `Pending` or `Lost`.
  package static func status(of claim: JSONValue, phase: String) -> JSONValue {
    var status = claim["status"] ?? [:]
    for field in ["accessModes", "capacity", "currentVolumeAttributesClassName"] {
      status[field] = nil
    }
    status["phase"] = .string(phase)
    return status
  }
}
