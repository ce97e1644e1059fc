import JSONDocument
import KubernetesCore

/// The projected volume that gives a pod its service account token.
enum TokenVolume {
  static let mountPath: String = "/var/run/secrets/kubernetes.io/serviceaccount"

  /// Mounts the volume in every container, and adds it to the pod unless it is already there.
  static func mount(in object: inout JSONValue, volumeSuffix: String) {
    var volumes = object.at("spec", "volumes")?.arrayValue ?? []
    let volumeName = volumes.compactMap { $0["name"]?.stringValue }
      .first { $0.hasPrefix("kube-api-access-") }
    let name = volumeName ?? "kube-api-access-\(volumeSuffix)"
    var isNeeded = false
    for list in ["initContainers", "containers"] {
      guard var containers = object.at("spec", list)?.arrayValue else { continue }
      for index in containers.indices {
        var mounts = containers[index]["volumeMounts"]?.arrayValue ?? []
        // A container's own mount at this path takes precedence.
        guard
          !mounts.contains(where: { $0["mountPath"]?.stringValue == mountPath })
        else { continue }
        mounts.append([
          "name": .string(name), "readOnly": true, "mountPath": .string(mountPath),
        ])
        containers[index]["volumeMounts"] = .array(mounts)
        isNeeded = true
      }
      object.set(.array(containers), at: "spec", list)
    }
    guard isNeeded, volumeName == nil else { return }
    volumes.append(["name": .string(name), "projected": TokenProjection.source])
    object.set(.array(volumes), at: "spec", "volumes")
  }
}
