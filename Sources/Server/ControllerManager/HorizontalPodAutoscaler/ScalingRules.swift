import JSONDocument
import KubernetesCore

/// How fast an autoscaler may change the number of replicas, as `spec.behavior` says. Pure.
struct ScalingRules: Equatable {
  struct Policy: Equatable {
    var isPercent: Bool
    var value: Int
    var periodSeconds: Int64
  }

  enum Selection: String {
    case max = "Max"
    case min = "Min"
    case disabled = "Disabled"
  }

  var policies: [Policy]
  var selection: Selection
  var stabilizationSeconds: Int64

  /// Upstream's default (`--horizontal-pod-autoscaler-downscale-stabilization`).
  static let defaultDownSeconds: Int64 = 300

  /// What holds without a `behavior`.
  static let up = ScalingRules(
    policies: [
      Policy(isPercent: false, value: 4, periodSeconds: 15),
      Policy(isPercent: true, value: 100, periodSeconds: 15),
    ], selection: .max, stabilizationSeconds: 0)
  static let down = ScalingRules(
    policies: [Policy(isPercent: true, value: 100, periodSeconds: 15)], selection: .max,
    stabilizationSeconds: defaultDownSeconds)

  init(policies: [Policy], selection: Selection, stabilizationSeconds: Int64) {
    self.policies = policies
    self.selection = selection
    self.stabilizationSeconds = stabilizationSeconds
  }

  /// What `object` leaves out is as in `fallback`.
  init(_ object: JSONValue?, fallback: ScalingRules) {
    self = fallback
    if let list = object?["policies"]?.arrayValue, !list.isEmpty {
      policies = list.map {
        Policy(
          isPercent: $0["type"] == "Percent", value: AutoscalerPlanner.count($0["value"]) ?? 0,
          periodSeconds: $0["periodSeconds"]?.intValue ?? 15)
      }
    }
    if let text = object?["selectPolicy"]?.stringValue, let named = Selection(rawValue: text) {
      selection = named
    }
    stabilizationSeconds =
      object?["stabilizationWindowSeconds"]?.intValue ?? fallback.stabilizationSeconds
  }

  var longestPeriodSeconds: Int64 { policies.map(\.periodSeconds).max() ?? 0 }

  /// The most replicas that there may be now.
  func upperLimit(_ current: Int, _ history: ScalingHistory, now: Timestamp) -> Int {
    let limits = policies.map { policy in
      let start = history.replicas(before: current, seconds: policy.periodSeconds, now: now)
      guard policy.isPercent else { return start + policy.value }
      let limit = (Double(start) * (1 + Double(policy.value) / 100)).rounded(.up)
      return Int(min(limit, Double(Int32.max)))
    }
    switch selection {
    case .disabled: return current
    case .max: return max(limits.max() ?? current, current)
    case .min: return max(limits.min() ?? current, current)
    }
  }

  /// The fewest replicas that there may be now.
  func lowerLimit(_ current: Int, _ history: ScalingHistory, now: Timestamp) -> Int {
    let limits = policies.map { policy in
      let start = history.replicas(before: current, seconds: policy.periodSeconds, now: now)
      guard policy.isPercent else { return start - policy.value }
      return Int(Double(start) * (1 - Double(policy.value) / 100))
    }
    switch selection {
    case .disabled: return current
    // The one that lets the most go.
    case .max: return min(limits.min() ?? current, current)
    case .min: return min(limits.max() ?? current, current)
    }
  }
}
