import KubernetesCore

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
  /// The pod's `spec.priority`.
  var priority: Int64 { view.spec.priority ?? 0 }

  /// Whether the pod has the priority `system-cluster-critical` or higher. Node pressure neither
  /// evicts nor rejects such a pod.
  var isCritical: Bool { priority >= 2_000_000_000 }
}
