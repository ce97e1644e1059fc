import JSONDocument
import KubernetesClient
import KubernetesCore

/// What PodDisruptionBudgets still allow: preemption spares the pods of others where it can.
struct DisruptionBudgets: Sendable {
  private struct Budget: Sendable {
    var selector: LabelSelector
    var disruptionsAllowed: Int64
    /// Names of pods whose eviction is counted already.
    var disrupted: Set<String>
  }

  private var budgets: [ObjectKey: Budget] = [:]

  /// - Parameter object: nil: the budget is gone.
  mutating func set(_ key: ObjectKey, _ object: JSONValue?) {
    budgets[key] = object.map { object in
      Budget(
        selector: LabelSelector(object: object.at("spec", "selector")),
        disruptionsAllowed: max(0, object.at("status", "disruptionsAllowed")?.intValue ?? 0),
        disrupted: Set((object.at("status", "disruptedPods")?.objectValue ?? [:]).map(\.0)))
    }
  }

  /// The uids of those of `pods` that can't go, one after the other, within their budgets.
  func violations(by pods: [SchedulingPod]) -> Set<String> {
    var left = budgets.mapValues(\.disruptionsAllowed)
    var violations: Set<String> = []
    for pod in pods {
      for (key, budget) in budgets
      where key.namespace == pod.key.namespace && !budget.disrupted.contains(pod.key.name)
        && budget.selector.matches(pod.labels)
      {
        left[key, default: 0] -= 1
        if left[key, default: 0] < 0 { violations.insert(pod.uid) }
      }
    }
    return violations
  }
}
