import APIRegistry
import JSONDocument
import KubernetesCore

/// Sets the default StorageClass on a claim that names none.
final class DefaultStorageClassPlugin: MutatingAdmission {
  let name: String = "DefaultStorageClass"

  private let classes: DefaultClasses = DefaultClasses(
    "storageclasses", group: "storage.k8s.io",
    annotations: [
      "storageclass.kubernetes.io/is-default-class",
      "storageclass.beta.kubernetes.io/is-default-class",
    ])

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "persistentvolumeclaims")
  }

  func mutate(_ claim: inout JSONValue, _ request: AdmissionRequest) {
    guard claim.at("spec", "storageClassName")?.isNull ?? true,
      claim.meta.annotations["volume.beta.kubernetes.io/storage-class"] == nil,
      let name = classes.name(in: request.cluster)
    else { return }
    claim.set(.string(name), at: "spec", "storageClassName")
  }
}
