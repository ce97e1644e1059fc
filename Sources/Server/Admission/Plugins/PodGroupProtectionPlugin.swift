import APIRegistry
import JSONDocument
import KubernetesCore

/// Adds the finalizer that keeps a PodGroup until its pods have finished.
final class PodGroupProtectionPlugin: MutatingAdmission {
  let name: String = "PodGroupProtection"

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "podgroups.scheduling.k8s.io")
  }

  func mutate(_ object: inout JSONValue, _ request: AdmissionRequest) {
    var group = SchedulingV1alpha2.PodGroup(object)
    let finalizer = SchedulingV1alpha2.PodGroup.protectionFinalizer
    guard !group.metadata.finalizers.contains(finalizer) else { return }
    group.metadata.finalizers.append(finalizer)
    object = group.json
  }
}
