import APIRegistry
import JSONDocument
import KubernetesCore

/// Adds the finalizers that keep claims, volumes and VolumeAttributesClasses while they are in use.
final class StorageObjectInUseProtectionPlugin: MutatingAdmission {
  let name: String = "StorageObjectInUseProtection"

  private static let finalizers: [String: String] = [
    "persistentvolumeclaims": "kubernetes.io/pvc-protection",
    "persistentvolumes": "kubernetes.io/pv-protection",
    "volumeattributesclasses.storage.k8s.io": "kubernetes.io/vac-protection",
  ]

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.operation == .create && Self.finalizers[target.groupResource] != nil
  }

  func mutate(_ object: inout JSONValue, _ request: AdmissionRequest) {
    let present = object.meta.finalizers
    guard let finalizer = Self.finalizers[request.resource.groupResource],
      !present.contains(finalizer)
    else { return }
    object.set(.array((present + [finalizer]).map { .string($0) }), at: "metadata", "finalizers")
  }
}
