import JSONDocument

/// What binders, the scheduler and nodes ask of a PersistentVolumeClaim.
package struct ClaimFacts: Sendable {
  package let claim: JSONValue

  package init(_ claim: JSONValue) { self.claim = claim }

  /// Nil: no class was named, so that a default class may still be given to it.
  package var namedClass: String? {
    claim.meta.annotation(VolumeAnnotation.betaClass)
      ?? claim.at("spec", "storageClassName")?.stringValue
  }
  package var className: String { namedClass ?? "" }
  package var volumeName: String { claim.at("spec", "volumeName")?.stringValue ?? "" }
  package var phase: String { claim.at("status", "phase")?.stringValue ?? "" }
  package var mode: String { claim.at("spec", "volumeMode")?.stringValue ?? "Filesystem" }
  package var accessModes: Set<String> {
    Set((claim.at("spec", "accessModes")?.arrayValue ?? []).compactMap(\.stringValue))
  }
  package var isForOnePod: Bool { accessModes.contains("ReadWriteOncePod") }
  package var attributesClass: String {
    claim.at("spec", "volumeAttributesClassName")?.stringValue ?? ""
  }
  package var size: Quantity {
    claim.at("spec", "resources", "requests", "storage")?.stringValue
      .flatMap { Quantity(parsing: $0) } ?? .zero
  }
  package var selectedNode: String? {
    claim.meta.annotation(VolumeAnnotation.selectedNode).flatMap { $0.isEmpty ? nil : $0 }
  }
  /// Whether the controller has bound both sides.
  package var isBound: Bool {
    !volumeName.isEmpty && claim.meta.annotation(VolumeAnnotation.bindCompleted) != nil
  }

  package func selects(_ labels: JSONObject?) -> Bool {
    guard let selector = claim.at("spec", "selector"), !selector.isNull else { return true }
    return LabelSelector(object: selector).matches(labels)
  }

  /// The claims that a pod's volumes name, and whether each is made for the pod itself.
  package static func claims(of pod: JSONValue) -> [(name: String, isEphemeral: Bool)] {
    (pod.at("spec", "volumes")?.arrayValue ?? []).compactMap { volume in
      if let name = volume.at("persistentVolumeClaim", "claimName")?.stringValue {
        return (name, false)
      }
      guard let template = volume["ephemeral"], !template.isNull,
        let name = volume["name"]?.stringValue
      else { return nil }
      return ("\(pod.meta.name)-\(name)", true)
    }
  }

  /// Whether the claim was made for this very pod.
  package func isOwned(by pod: JSONValue) -> Bool {
    claim.meta.controller?.uid == pod.meta.uid && !pod.meta.uid.isEmpty
  }
}
