import JSONDocument

/// What binders, the scheduler and nodes ask of a PersistentVolume.
package struct VolumeFacts: Sendable {
  package let volume: JSONValue

  package init(_ volume: JSONValue) { self.volume = volume }

  package var className: String {
    volume.meta.annotation(VolumeAnnotation.betaClass)
      ?? volume.at("spec", "storageClassName")?.stringValue ?? ""
  }
  package var phase: String { volume.at("status", "phase")?.stringValue ?? "" }
  package var mode: String { volume.at("spec", "volumeMode")?.stringValue ?? "Filesystem" }
  package var accessModes: Set<String> {
    Set((volume.at("spec", "accessModes")?.arrayValue ?? []).compactMap(\.stringValue))
  }
  package var attributesClass: String {
    volume.at("spec", "volumeAttributesClassName")?.stringValue ?? ""
  }
  package var capacity: Quantity {
    volume.at("spec", "capacity", "storage")?.stringValue.flatMap { Quantity(parsing: $0) }
      ?? .zero
  }
  package var reclaimPolicy: String {
    volume.at("spec", "persistentVolumeReclaimPolicy")?.stringValue ?? "Retain"
  }
  package var provisioner: String? { volume.meta.annotation(VolumeAnnotation.provisionedBy) }

  /// The claim that the volume is kept for or bound to.
  package var claimReference: JSONValue? {
    volume.at("spec", "claimRef").flatMap { $0.isNull ? nil : $0 }
  }
  package var claimKey: ObjectKey? {
    claimReference.map {
      ObjectKey(
        namespace: $0["namespace"]?.stringValue ?? "", name: $0["name"]?.stringValue ?? "")
    }
  }
  package var claimUID: String { claimReference?["uid"]?.stringValue ?? "" }

  /// Whether it is bound to this claim, or kept for one of its name.
  package func isKept(for claim: JSONValue) -> Bool {
    claimKey == claim.key && (claimUID.isEmpty || claimUID == claim.meta.uid)
  }

  /// Whether the volume can be reached from a node.
  package func isReachable(node: String, labels: JSONObject) -> Bool {
    guard let terms = volume.at("spec", "nodeAffinity", "required", "nodeSelectorTerms")?.arrayValue
    else { return true }
    return terms.contains { NodeTerm($0).matches(name: node, labels: labels) }
  }

  /// Why a volume that a claim names can't serve it, in upstream's words; nil where it can.
  package func mismatch(with claim: ClaimFacts) -> String? {
    if claim.size > capacity { return "requested PV is too small" }
    if claim.className != className { return "storageClassName does not match" }
    if claim.attributesClass != attributesClass {
      return "volumeAttributesClassName does not match"
    }
    if claim.mode != mode { return "incompatible volumeMode" }
    if !claim.accessModes.isSubset(of: accessModes) { return "incompatible accessMode" }
    return nil
  }
}

/// Finds a volume for a claim. Pure.
package enum VolumeMatching {
  /// The volume that is kept for the claim, or else the smallest that fits; of equal ones the first
  /// by name.
  ///
  /// - Parameters:
  ///   - waitsForConsumer: only a volume that is kept for the claim counts, as the scheduler chooses.
  ///   - isReachable: where the volume has to be reached from.
  package static func find(
    for claim: ClaimFacts, among volumes: [JSONValue], waitsForConsumer: Bool = false,
    isReachable: (VolumeFacts) -> Bool = { _ in true }
  ) -> JSONValue? {
    var best: (capacity: Quantity, volume: JSONValue)?
    for volume in volumes {
      let facts = VolumeFacts(volume)
      if volume.meta.isBeingDeleted || facts.capacity < claim.size || facts.mode != claim.mode
        || facts.attributesClass != claim.attributesClass
        || !claim.accessModes.isSubset(of: facts.accessModes)
      {
        continue
      }
      if facts.claimReference != nil {
        guard facts.isKept(for: claim.claim) else { continue }
        return isReachable(facts) ? volume : nil
      }
      guard !waitsForConsumer, facts.phase == "Available", facts.className == claim.className,
        claim.selects(volume.meta.labelObject), isReachable(facts)
      else { continue }
      if let best, (best.capacity, best.volume.meta.name) <= (facts.capacity, volume.meta.name) {
        continue
      }
      best = (facts.capacity, volume)
    }
    return best?.volume
  }
}
