import JSONDocument
import KubernetesCore

/// Whom the kernel ends first when memory runs out, by the pod's class of service: upstream's
/// figures, from -997 (last) to 1000 (first).
enum OOMScore {
  static let guaranteed: Int64 = -997
  static let bestEffort: Int64 = 1000
  /// Of a pod without which its node is of no use (`system-node-critical`).
  private static let nodeCriticalPriority: Int64 = 2_000_001_000

  static func adjustment(
    _ container: PodSpecification.Container, _ pod: CoreV1.Pod, capacityBytes: Int64
  ) -> Int64 {
    let priority = pod.json.at("spec", "priority")?.intValue ?? 0
    if priority >= nodeCriticalPriority { return guaranteed }
    switch pod.json.at("status", "qosClass")?.stringValue {
    case "Guaranteed": return guaranteed
    case "BestEffort": return bestEffort
    default: break
    }
    let requests = PodResources.amounts(container.json.at("resources", "requests"))
    let share = requests["memory"].map { $0.doubleValue * 1000 / Double(max(capacityBytes, 1)) }
    let score = 1000 - Int64(min(max(share ?? 0, 0), 1000))
    // Between the two other classes.
    return min(max(score, 1000 + guaranteed), bestEffort - 1)
  }
}
