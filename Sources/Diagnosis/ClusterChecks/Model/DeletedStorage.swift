import KubernetesCore

/// The fate of the data of a deleted claim or volume.
package struct DeletedStorage {
  private let subject: Subject
  /// Whether a finalizer still holds the object.
  private let isTerminating: Bool

  package init(_ subject: Subject, isTerminating: Bool) {
    self.subject = subject
    self.isTerminating = isTerminating
  }

  package func finding(
    for claim: CoreV1.PersistentVolumeClaim, _ volume: CoreV1.PersistentVolume?,
    canReadVolumes: Bool
  ) -> Finding? {
    // A generic ephemeral volume is meant to end with its pod.
    guard claim.metadata.controller?.kind != "Pod" else { return nil }
    let deleted = isTerminating ? "deleted as soon as no pod uses it" : "deleted"
    let name = claim.spec.volumeName
    func finding(_ severity: Finding.Severity, _ fate: String) -> Finding {
      Finding(severity, .claimDeleted, subject, "\(deleted); \(fate)")
    }
    guard let volume else {
      return name.isEmpty || canReadVolumes
        ? finding(.info, "it has no volume")
        : finding(.unknown, "its data may be lost: you may not read volume \(name)")
    }
    let policy = volume.spec.persistentVolumeReclaimPolicy
    guard policy == "Retain" else {
      return finding(.harm, "the data of volume \(name) is lost (reclaim policy \(policy))")
    }
    let retained = "the data is retained in volume \(name)"
    return isTerminating
      ? finding(.harm, "new pods cannot mount it; \(retained)") : finding(.warning, retained)
  }

  package func finding(forVolume before: CoreV1.PersistentVolume, last: CoreV1.PersistentVolume)
    -> Finding?
  {
    guard before.spec.claimRef.isPresent else { return nil }
    let claim = "claim \(before.spec.claimRef.namespace)/\(before.spec.claimRef.name)"
    let isBound = before.status.phase == "Bound"
    let isKept = last.spec.persistentVolumeReclaimPolicy == "Retain"
    return Finding(
      isBound || !isKept ? .harm : .warning, .volumeDeleted, subject,
      (isBound && isTerminating ? "deleted as soon as it is released" : "deleted")
        + "; the data of \(claim) " + (isKept ? "stays on the storage backend" : "is lost"))
  }
}
