import JSONDocument
import KubernetesClient
import KubernetesCore

/// What happens next to a PersistentVolume, as upstream's binder decides it. Pure.
struct VolumePlanner {
  enum Step: Equatable {
    case setPhase(String)
    /// The claim's side of the binding is missing: the claim is looked at.
    case wakeClaim
    case unbind
    /// The volume is `Failed`, and says why.
    case fail(reason: String, message: String)
    case record(RecordedEvent.Kind, reason: String, message: String)
  }

  let volume: JSONValue
  /// The claim that the volume refers to, if that very one is there.
  let claim: JSONValue?

  func steps() -> [Step] {
    let facts = VolumeFacts(volume)
    guard facts.claimReference != nil, !facts.claimUID.isEmpty else {
      return phase("Available", facts) + (facts.claimReference == nil ? [] : [.wakeClaim])
    }
    guard let claim else { return release(facts) }
    let name = ClaimFacts(claim).volumeName
    if name == volume.meta.name { return phase("Bound", facts) }
    if name.isEmpty {
      guard ClaimFacts(claim).mode == facts.mode else {
        return [
          .record(
            .warning, reason: "VolumeMismatch",
            message: "Cannot bind PersistentVolume to requested PersistentVolumeClaim "
              + "\"\(claim.meta.name)\" due to incompatible volumeMode.")
        ]
      }
      return [.wakeClaim]
    }
    // The claim found another volume first.
    return facts.provisioner != nil && facts.reclaimPolicy == "Delete" ? release(facts) : [.unbind]
  }

  private func phase(_ phase: String, _ facts: VolumeFacts) -> [Step] {
    facts.phase == phase ? [] : [.setPhase(phase)]
  }

  private func release(_ facts: VolumeFacts) -> [Step] {
    if facts.phase == "Failed" { return [] }
    let released = phase("Released", facts)
    switch facts.reclaimPolicy {
    case "Retain": return released
    case "Delete":
      // Whoever made the volume removes it; a driver does so for all that are its own.
      if facts.provisioner != nil || volume.at("spec", "csi") != nil { return released }
      let isKnown = ["hostPath", "nfs"].contains { volume.at("spec", $0) != nil }
      let missing = isKnown ? "deletable volume plugin" : "volume plugin"
      return [
        .fail(
          reason: "VolumeFailedDelete",
          message: "error getting deleter volume plugin for volume \"\(volume.meta.name)\": "
            + "no \(missing) matched")
      ]
    default:
      return [
        .fail(
          reason: "VolumeFailedRecycle", message: "No recycler plugin found for the volume!")
      ]
    }
  }
}
