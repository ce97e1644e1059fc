import KubernetesCore

/// Upstream's `oom_score_adj` of containers, from -997 (killed last) to 1000 (killed first).
enum OOMScore {
  static let guaranteed: Int64 = -997
  static let bestEffort: Int64 = 1000

  static func adjustment(
    _ container: PodSpecification.Container, _ pod: PodSpecification, capacityBytes: Int64
  ) -> Int64 {
    let isNodeCritical = pod.isCritical && pod.view.spec.priorityClassName == "system-node-critical"
    if isNodeCritical || QOSClass(pod) == .guaranteed { return guaranteed }
    if QOSClass(pod) == .bestEffort { return bestEffort }
    func request(_ container: PodSpecification.Container) -> Double {
      container.view.resources.requests["memory"]?.doubleValue ?? 0
    }
    var bytes = request(container)
    // A sidecar must not be killed before the containers that it serves.
    if container.isSidecar { bytes = max(bytes, pod.containers.map(request).min() ?? 0) }
    if let whole = pod.view.spec.resources.requests["memory"], !whole.isZero {
      let assigned = PodResources.ofContainers(in: pod.view.spec.json, .requests)["memory"] ?? .zero
      bytes += (whole - assigned).doubleValue / Double(max(pod.specifiedContainerCount, 1))
    }
    let share = Int64(min(max(bytes * 1000 / Double(max(capacityBytes, 1)), 0), 1000))
    return min(max(1000 - share, 1000 + guaranteed), bestEffort - 1)
  }
}

extension PodSpecification {
  fileprivate var specifiedContainerCount: Int { initContainers.count + containers.count }
}
