import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Allows a claim to grow only if it is bound and its StorageClass allows expansion.
final class PersistentVolumeClaimResizePlugin: ValidatingAdmission {
  let name: String = "PersistentVolumeClaimResize"

  func validates(_ target: AdmissionTarget) -> Bool {
    target.matches(.update, "persistentvolumeclaims")
  }

  func validate(_ claim: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    guard let old = request.oldObject, let before = size(old), let after = size(claim),
      after > before
    else { return }
    guard old.at("status", "phase")?.stringValue == "Bound" else {
      throw request.forbidden(
        claim.meta.name, "Only bound persistent volume claims can be expanded")
    }
    let name = storageClass(claim)
    let key = Key(resource: "storageclasses", group: "storage.k8s.io", namespace: "", name: name)
    guard !name.isEmpty, name == storageClass(old), let entry = request.cluster.entry(key),
      try ObjectCodec.parse(entry.value, key: key)["allowVolumeExpansion"]?.boolValue == true
    else {
      throw request.forbidden(
        claim.meta.name,
        "only dynamically provisioned pvc can be resized and the storageclass that provisions the "
          + "pvc must support resize")
    }
  }

  private func size(_ claim: JSONValue) -> Quantity? {
    PodResources.amounts(claim.at("spec", "resources", "requests"))["storage"]
  }

  private func storageClass(_ claim: JSONValue) -> String {
    claim.meta.annotations["volume.beta.kubernetes.io/storage-class"]
      ?? claim.at("spec", "storageClassName")?.stringValue ?? ""
  }
}
