import KubernetesClient
import KubernetesCore

/// Finds the PersistentVolume behind a `persistentVolumeClaim` or `ephemeral` volume.
struct ClaimResolver: Sendable {
  /// On a PersistentVolume: a supplemental group for its pods.
  private static let groupAnnotation: String = "pv.beta.kubernetes.io/gid"

  var client: any KubernetesClient

  static func isClaim(_ volume: CoreV1.Volume) -> Bool {
    volume.persistentVolumeClaim.isPresent || volume.ephemeral.isPresent
  }

  /// Adds the claim and its PersistentVolume to a request. Other volumes need neither.
  func resolve(_ request: inout VolumeRequest) async throws {
    let (volume, pod) = (request.volume, request.pod.view)
    guard Self.isClaim(volume) else { return }
    let name =
      volume.ephemeral.isPresent
      ? "\(pod.metadata.name)-\(volume.name)" : volume.persistentVolumeClaim.claimName
    let claim = try await client.get(
      .persistentVolumeClaims, namespace: pod.metadata.namespace, name: name)
    let facts = ClaimFacts(claim)
    if volume.ephemeral.isPresent, !facts.isOwned(by: pod.json) {
      throw PodError(
        "FailedMount", "PVC \(claim.key) was not created for pod \(pod.json.key) (pod is not owner)"
      )
    }
    guard facts.isBound, facts.phase == "Bound" else {
      throw PodError("FailedMount", "persistentvolumeclaim \"\(name)\" is not bound")
    }
    let bound = try await client.get(.persistentVolumes, namespace: nil, name: facts.volumeName)
    guard VolumeFacts(bound).claimUID == claim.meta.uid else {
      throw PodError(
        "FailedMount",
        "persistentvolume \"\(facts.volumeName)\" is not bound to persistentvolumeclaim \"\(name)\""
      )
    }
    request.claim = CoreV1.PersistentVolumeClaim(claim)
    request.persistentVolume = CoreV1.PersistentVolume(bound)
    try Self.checkMode(request)
  }

  /// Rejects a block volume that a container mounts, and a file system that it uses as a device.
  static func checkMode(_ request: VolumeRequest) throws(PodError) {
    let (name, isDevice) = (
      request.volume.name, request.persistentVolume.spec.volumeMode == "Block"
    )
    let isMisused = request.pod.allContainers.map(\.view).contains {
      (isDevice ? $0.volumeMounts.map(\.name) : $0.volumeDevices.map(\.name)).contains(name)
    }
    guard isMisused else { return }
    let (mode, field) = isDevice ? ("Block", "volumeMounts") : ("Filesystem", "volumeDevices")
    throw PodError(
      "FailedMount", "volume \(name) has volumeMode \(mode), but is specified in \(field)")
  }

  /// Adds the settings of a claim that apply to every volume type.
  static func complete(_ volume: inout MountedVolume, _ request: VolumeRequest) {
    guard request.claim.isPresent else { return }
    volume.claim = request.claim.metadata.name
    volume.isReadOnly = volume.isReadOnly || request.volume.persistentVolumeClaim.readOnly == true
    volume.group = request.persistentVolume.metadata.annotation(groupAnnotation).flatMap {
      Int64($0)
    }
  }
}
