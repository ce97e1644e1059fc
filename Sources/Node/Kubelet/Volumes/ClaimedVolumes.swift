import ContainerRuntime
import Foundation
import Glibc
import JSONDocument
import KubernetesClient
import KubernetesCore

/// Where the volumes of a pod's claims are on this node.
struct ClaimedVolumes: Sendable {
  struct Place: Sendable, Hashable {
    var path: String
    var isReadOnly: Bool
    /// Whether the files are given to the pod's `fsGroup`. Those of a hostPath stay as they are.
    var takesGroup: Bool
    /// A device that containers use as such, instead of a folder.
    var isDevice = false
    /// The group that may use the volume: the pod's containers get it beside their own.
    var group: Int64?
  }

  /// On a PersistentVolume: the group that may use it.
  static let groupAnnotation = "pv.beta.kubernetes.io/gid"

  var client: any KubernetesClient
  var configuration: KubeletConfiguration

  static func isClaim(_ volume: JSONValue) -> Bool {
    volume["persistentVolumeClaim"] != nil || volume["ephemeral"] != nil
  }

  /// The places of all claims that a pod's containers have, by the names of the pod's volumes.
  func places(_ pod: PodSpecification) async throws -> [String: Place] {
    let used = PodVolumes.used(pod)
    var places: [String: Place] = [:]
    for volume in pod.view.spec.volumes.map(\.json) where Self.isClaim(volume) {
      let name = volume["name"]?.stringValue ?? ""
      if used.contains(name) { places[name] = try await place(of: volume, pod: pod.view) }
    }
    return places
  }

  /// The place of a pod's volume that is a claim.
  func place(of volume: JSONValue, pod: CoreV1.Pod) async throws -> Place {
    try place(of: volume, boundTo: try await binding(of: volume, pod: pod).volume)
  }

  /// Like `place(of:pod:)`, but first creates the directory of a `local-path` volume that was never
  /// used, and records an existing one on its claim.
  func prepare(_ volume: JSONValue, pod: PodSpecification) async throws -> Place {
    let (claim, bound) = try await binding(of: volume, pod: pod.view)
    let local = LocalVolume(
      volume: bound, claim: claim, volumesDirectory: configuration.volumesDirectory)
    let name = CoreV1.Volume(volume).name
    if let local, local.isUnused(before: pod, as: name) { try LocalFolders.make(local.path) }
    let place = try place(of: volume, boundTo: bound)
    guard let local, !local.isRecorded else { return place }
    do {
      _ = try await client.patch(
        .persistentVolumeClaims, namespace: claim.meta.namespace, name: claim.meta.name,
        patch: local.record(node: configuration.nodeName, now: .now), type: .strategicMerge,
        subresource: "status")
    } catch  where pod.hasMounted(name) {
      // A store that rejects writes must not keep a pod from its data. The next refresh retries.
    }
    return place
  }

  private func binding(of volume: JSONValue, pod: CoreV1.Pod) async throws
    -> (claim: JSONValue, volume: JSONValue)
  {
    let source = volume["persistentVolumeClaim"]
    let claimName =
      source?["claimName"]?.stringValue ?? "\(pod.metadata.name)-\(volume["name"]?.stringValue ?? "")"
    let claim = try await get(.persistentVolumeClaims, claimName, namespace: pod.metadata.namespace)
    let facts = ClaimFacts(claim)
    if volume["ephemeral"] != nil, !facts.isOwned(by: pod.json) {
      throw PodError(
        "FailedMount", "PVC \(claim.key) was not created for pod \(pod.json.key) (pod is not owner)"
      )
    }
    guard facts.isBound, facts.phase == "Bound" else {
      throw PodError("FailedMount", "persistentvolumeclaim \"\(claimName)\" is not bound")
    }
    let bound = try await get(.persistentVolumes, facts.volumeName, namespace: nil)
    guard VolumeFacts(bound).claimUID == claim.meta.uid else {
      throw PodError(
        "FailedMount",
        "persistentvolume \"\(facts.volumeName)\" is not bound to persistentvolumeclaim "
          + "\"\(claimName)\"")
    }
    return (claim, bound)
  }

  private func place(of volume: JSONValue, boundTo bound: JSONValue) throws(PodError) -> Place {
    let isReadOnly = volume.at("persistentVolumeClaim", "readOnly")?.boolValue ?? false
    var place = try place(of: bound)
    place.isReadOnly = place.isReadOnly || isReadOnly
    place.group = bound.meta.annotation(Self.groupAnnotation).flatMap { Int64($0) }
    return place
  }

  /// - Throws: where containers use a device as a folder, or the other way round.
  static func checkUse(of volume: JSONValue, isDevice: Bool, by pod: PodSpecification)
    throws(PodError)
  {
    let (mode, field) = isDevice ? ("Block", "volumeMounts") : ("Filesystem", "volumeDevices")
    let isMisused = pod.allContainers.contains { container in
      (container.json[field]?.arrayValue ?? []).contains { $0["name"] == volume["name"] }
    }
    guard isMisused else { return }
    throw PodError(
      "FailedMount",
      "volume \(volume["name"]?.stringValue ?? "") has volumeMode \(mode), but is specified in "
        + field)
  }

  /// The devices of one container.
  static func devices(_ container: JSONValue, _ places: [String: Place]) -> [Device] {
    (container["volumeDevices"]?.arrayValue ?? []).compactMap { item in
      guard let place = places[item["name"]?.stringValue ?? ""], place.isDevice else { return nil }
      var device = Device()
      device.hostPath = place.path
      device.containerPath = item["devicePath"]?.stringValue ?? ""
      device.permissions = place.isReadOnly ? "r" : "mrw"
      return device
    }
  }

  private func get(_ resource: GroupVersionResource, _ name: String, namespace: String?)
    async throws -> JSONValue
  {
    do {
      return try await client.get(resource, namespace: namespace, name: name)
    } catch let status as APIStatus {
      throw PodError("FailedMount", status.message)
    }
  }

  private func place(of volume: JSONValue) throws(PodError) -> Place {
    let spec = volume["spec"] ?? [:]
    let name = volume.meta.name
    let isDevice = VolumeFacts(volume).mode == "Block"
    if let source = spec["hostPath"] {
      guard !isDevice else {
        throw PodError(
          "FailedMount", "persistentvolume \"\(name)\": hostPath does not support volumeMode Block")
      }
      try HostPath.check(source)
      return Place(
        path: source["path"]?.stringValue ?? "", isReadOnly: false, takesGroup: false)
    }
    guard let path = spec.at("local", "path")?.stringValue else {
      let known: Set = [
        "capacity", "accessModes", "claimRef", "persistentVolumeReclaimPolicy", "storageClassName",
        "volumeMode", "nodeAffinity", "mountOptions", "volumeAttributesClassName",
      ]
      let kind = spec.objectValue?.keys.first { !known.contains($0) } ?? "?"
      throw PodError(
        "FailedMount",
        "persistentvolume \"\(name)\": volume type \(kind) is not supported; use local or "
          + "hostPath")
    }
    if isDevice {
      var status = stat()
      guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFBLK else {
        throw PodError(
          "FailedMount",
          "persistentvolume \"\(name)\": block device \(path) does not exist on this node")
      }
      return Place(path: path, isReadOnly: false, takesGroup: false, isDevice: true)
    }
    var isDirectory: ObjCBool = false
    guard FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory),
      isDirectory.boolValue
    else {
      var error = PodError(
        "FailedMount",
        "persistentvolume \"\(name)\": directory \(path) does not exist on this node; mount or "
          + "restore it, or start with an empty volume by running: mkdir -p -m 777 \(path)")
      error.isVolumeMissing = true
      throw error
    }
    return Place(path: path, isReadOnly: false, takesGroup: true)
  }
}
