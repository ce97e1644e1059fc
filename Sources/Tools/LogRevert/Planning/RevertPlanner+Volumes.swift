import JSONDocument
import KubernetesCore
import LogHistory

// Restores the binding of a PersistentVolumeClaim if its volume has survived.
extension RevertPlanner {
  /// Points the new `claim` at the volume of `target`, or notes that the data is lost.
  mutating func bind(_ claim: inout JSONValue, _ subject: RevertSubject, _ target: JSONValue) {
    let name = ClaimFacts(target).volumeName
    guard !name.isEmpty else { return }
    if let volume = retainedVolume(of: target) {
      claim.set(.string(name), at: "spec", "volumeName")
      release(volume, from: target)
      return note(subject, "is bound to the retained volume \(name) again, with its present data")
    }
    // A provisioned volume never returns, even if an earlier revert put its name in the claim.
    let isPinned =
      target.meta.annotation(VolumeAnnotation.boundByController) == nil && !name.hasPrefix("pvc-")
    if isPinned { claim.set(.string(name), at: "spec", "volumeName") }
    let cause =
      input.volumes[name] == .null
      ? "you may not get its volume \(name)" : "its volume \(name) is deleted or in other use"
    let outcome = isPinned ? "waits for that volume" : "gets a new, empty volume"
    note(subject, "volume data does not come back: \(cause), so the claim \(outcome)")
  }

  /// Completes the binding of a claim that an earlier run created, or notes that it has other data.
  mutating func resumeBinding(_ subject: RevertSubject, _ target: JSONValue, _ current: JSONValue) {
    let name = ClaimFacts(target).volumeName
    guard !name.isEmpty else { return }
    if ClaimFacts(current).volumeName != name {
      note(subject, "is a new claim; the volume data of \(name) does not come back")
    } else if let volume = retainedVolume(of: target) {
      release(volume, from: target)
    }
  }

  mutating func noteLostData(ofControlled subject: RevertSubject) {
    guard subject.reference.resource == "persistentvolumeclaims", let target = subject.target,
      target.meta.uid != subject.current?.meta.uid, !ClaimFacts(target).volumeName.isEmpty
    else { return }
    note(subject, "volume data does not come back: its controller creates a new claim")
  }

  /// The volume of `claim`, if it outlives the claim and no other claim has taken it.
  private func retainedVolume(of claim: JSONValue) -> JSONValue? {
    guard let volume = input.volumes[ClaimFacts(claim).volumeName], !volume.isNull,
      !volume.meta.isBeingDeleted
    else { return nil }
    let facts = VolumeFacts(volume)
    if facts.claimReference == nil { return volume }
    // A volume fails if nothing can delete it, and then it still has its data.
    let survives = facts.reclaimPolicy == "Retain" || facts.phase == "Failed"
    return facts.isKept(for: claim) && (survives || facts.claimUID.isEmpty) ? volume : nil
  }

  /// Removes the UID of the deleted claim from a volume, which lets the new claim bind to it.
  private mutating func release(_ volume: JSONValue, from claim: JSONValue) {
    guard VolumeFacts(volume).claimUID == claim.meta.uid else { return }
    let reference = ObjectReference(
      resource: "persistentvolumes", namespace: nil, name: volume.meta.name)
    let present = Manifest.content(of: volume, resource: reference.resource)
    plan.steps.append(
      RevertPlan.Step(
        reference: reference,
        action: .update(uid: volume.meta.uid, from: present, to: Manifest.reserving(present))))
  }
}
