import ClusterChecks
import ClusterFork
import KubernetesCore

extension ChangedObjects {
  /// The claims and volumes that are deleted, with the fate of their data.
  var storageFindings: [Finding] {
    let volumes = Dictionary(
      self[.persistentVolumes].map { ($0.subject, $0.last) }, uniquingKeysWith: { $1 })
    var findings: [Finding?] = []
    var covered: Set<Subject> = []
    for change in self[.persistentVolumeClaims] where change.isDeleted {
      let claim = CoreV1.PersistentVolumeClaim(change.before ?? change.last)
      let subject = Subject(.persistentVolumes, namespace: "", name: claim.spec.volumeName)
      covered.insert(subject)
      let volume = volumes[subject] ?? outcome.before.object(subject.key)
      findings.append(
        DeletedStorage(change.subject, isTerminating: change.isTerminating).finding(
          for: claim, volume.map(CoreV1.PersistentVolume.init),
          canReadVolumes: canRead(.persistentVolumes)))
    }
    for change in self[.persistentVolumes]
    where change.isDeleted && !covered.contains(change.subject) {
      findings.append(
        DeletedStorage(change.subject, isTerminating: change.isTerminating).finding(
          forVolume: CoreV1.PersistentVolume(change.before ?? .null),
          last: CoreV1.PersistentVolume(change.last)))
    }
    return findings.compactMap(\.self)
  }
}
