import KubernetesCore
import KubernetesRules

/// A pod's quality of service class. The API server assigns it, and it never changes.
enum QOSClass: String, Sendable, CaseIterable {
  case guaranteed = "Guaranteed"
  case burstable = "Burstable"
  case bestEffort = "BestEffort"

  init(_ pod: PodSpecification) {
    self = QOSClass(rawValue: pod.view.status.qosClass) ?? .burstable
  }
}

extension PodSpecification {
  /// The pod's `spec.priority`. No admission plugin resolves the class of a static pod.
  var priority: Int64 {
    view.spec.priority ?? Validation.systemPriorities[view.spec.priorityClassName] ?? 0
  }

  /// Whether the pod is static or has the priority `system-cluster-critical` or higher. Node
  /// pressure neither evicts nor rejects such a pod.
  var isCritical: Bool { isStatic || priority >= 2_000_000_000 }
}
