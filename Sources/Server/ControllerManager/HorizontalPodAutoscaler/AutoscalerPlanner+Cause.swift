import JSONDocument
import KubernetesClient
import KubernetesCore

extension AutoscalerPlanner {
  /// Returns the cause of a rescale, with the readings that led to it.
  ///
  /// - Parameter specRevision: The edit of the autoscaler that began this pass, or 0. It is the cause
  ///   only if the target is out of bounds.
  func cause(of plan: Plan, _ metrics: [Metric], specRevision: UInt64) -> WriteCause {
    let readings = metrics.compactMap { metric -> String? in
      let current = metric.status?.objectValue?.values.lazy.compactMap { $0["current"] }.first
      let value =
        current?["averageUtilization"]?.intValue.map { "\($0)%" }
        ?? (current?["averageValue"] ?? current?["value"])?.stringValue
      return value.map { "\(metric.name) is \($0)" }
    }
    let detail = readings.isEmpty ? plan.reason : readings.joined(separator: ", ")
    return WriteCause(
      revision: ground == .metrics ? 0 : specRevision,
      reason: "autoscaler \(autoscaler.meta.name) wants \(plan.replicas) replicas: \(detail)")
  }
}
