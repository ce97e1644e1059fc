import JSONDocument
import KubernetesClient
import KubernetesCore

/// What a HorizontalPodAutoscaler makes of its metrics. Pure.
struct AutoscalerPlanner {
  /// One entry of `spec.metrics`, evaluated.
  struct Metric {
    /// How events name it, such as `cpu resource utilization (percentage of request)`.
    var name: String
    /// Its entry of `status.currentMetrics`; nil where nothing was found out.
    var status: JSONValue?
    var result: Result<Int, Problem>
  }

  struct Problem: Error, Equatable {
    /// Of the condition `ScalingActive`, and of the event.
    var reason: String
    var message: String
    /// What could not be got for it, such as `cpu resource metric value`; empty: nothing can be computed at
    /// all.
    var subject = ""

    /// What the condition says.
    var explanation: String {
      subject.isEmpty
        ? message : "the HPA was unable to compute the replica count: \(message)"
    }
  }

  /// What is to be decided by.
  enum Ground: Equatable {
    /// Somebody has set the target to no replicas.
    case disabled
    /// It is out of its bounds.
    case bounds(Int, reason: String)
    case metrics
  }

  struct Plan: Equatable {
    var replicas: Int
    /// Why that is not the present number.
    var reason = ""
    /// Why nothing could be decided.
    var problem: Problem?
    var status: JSONValue
  }

  let autoscaler: JSONValue
  /// What the target is asked to have.
  let currentReplicas: Int
  let now: Timestamp

  var minimum: Int { Self.count(autoscaler.at("spec", "minReplicas")) ?? 1 }
  var maximum: Int { Self.count(autoscaler.at("spec", "maxReplicas")) ?? 1 }

  /// A number of replicas. It has 32 bits, also where a custom resource says more: so that sums and
  /// differences of a few are numbers.
  static func count(_ value: JSONValue?) -> Int? {
    value?.intValue.map { Int(Int32(clamping: max($0, 0))) }
  }

  private var behavior: JSONValue? { autoscaler.at("spec", "behavior") }
  var up: ScalingRules { ScalingRules(behavior?["scaleUp"], fallback: .up) }
  var down: ScalingRules { ScalingRules(behavior?["scaleDown"], fallback: .down) }

  var tolerance: ReplicaCalculator.Tolerance {
    var tolerance = ReplicaCalculator.Tolerance()
    func value(_ side: String) -> Double? {
      behavior?.at(side, "tolerance")?.stringValue.flatMap { Quantity(parsing: $0)?.doubleValue }
    }
    if let up = value("scaleUp") { tolerance.up = up }
    if let down = value("scaleDown") { tolerance.down = down }
    return tolerance
  }

  var ground: Ground {
    if currentReplicas == 0, minimum != 0 { return .disabled }
    if currentReplicas > maximum {
      return .bounds(maximum, reason: "Current number of replicas above Spec.MaxReplicas")
    }
    if currentReplicas < minimum {
      return .bounds(minimum, reason: "Current number of replicas below Spec.MinReplicas")
    }
    return .metrics
  }

  /// - Parameters:
  ///   - metrics: in the order of `spec.metrics`; of no account unless `ground` says so.
  ///   - obstacle: why there are none.
  func plan(_ metrics: [Metric], obstacle: Problem? = nil, _ history: inout ScalingHistory) -> Plan
  {
    var conditions = autoscaler.at("status", "conditions")?.arrayValue ?? []
    func set(_ type: String, _ isTrue: Bool, _ reason: String, _ message: String) {
      Conditions.set(
        [
          "type": .string(type), "status": isTrue ? "True" : "False", "reason": .string(reason),
          "message": .string(message),
        ], in: &conditions, now: now.rfc3339())
    }
    set(
      "AbleToScale", true, "SucceededGetScale",
      "the HPA controller was able to get the target's current scale")
    var plan = Plan(replicas: currentReplicas, status: autoscaler["status"] ?? [:])
    switch ground {
    case .disabled:
      set(
        "ScalingActive", false, "ScalingDisabled",
        "scaling is disabled since the replica count of the target is zero")
    case .bounds(let replicas, let reason):
      (plan.replicas, plan.reason) = (replicas, reason)
    case .metrics:
      if history.recommendations.isEmpty {
        // What somebody else has chosen counts as a recommendation.
        history.recommend(currentReplicas, at: now, keepingSeconds: longestSeconds)
      }
      switch obstacle.map({ .failure($0) }) ?? wanted(by: metrics) {
      case .failure(let problem):
        plan.problem = problem
        set("ScalingActive", false, problem.reason, problem.explanation)
      case .success(let (replicas, name)):
        set(
          "ScalingActive", true, "ValidMetricFound",
          "the HPA was able to successfully calculate a replica count from \(name)")
        let steady = steadied(replicas, &history)
        set("AbleToScale", true, steady.reason, steady.message)
        let limited = limited(steady.replicas, history)
        set("ScalingLimited", limited.isLimited, limited.reason, limited.message)
        plan.replicas = limited.replicas
        if plan.replicas > currentReplicas { plan.reason = "\(name) above target" }
        if plan.replicas < currentReplicas { plan.reason = "All metrics below target" }
      }
      // Clients find a metric's value by its place in the specification.
      plan.status["currentMetrics"] =
        obstacle == nil ? .array(metrics.map { $0.status ?? ["type": ""] }) : .null
    }
    plan.status["conditions"] = .array(conditions)
    plan.status["currentReplicas"] = JSONValue(currentReplicas)
    // Where nothing could be decided, what was wanted last stands.
    if plan.problem == nil || plan.status["desiredReplicas"] == nil {
      plan.status["desiredReplicas"] = plan.problem == nil ? JSONValue(plan.replicas) : 0
    }
    return plan
  }

  /// Why an autoscaler may not count pods: others count them as well, and each would undo what the other
  /// does.
  ///
  /// - Parameter selectors: of the targets of all autoscalers.
  static func ambiguity(
    of text: String, selecting pods: [JSONValue], among selectors: [ObjectKey: LabelSelector]
  ) -> Problem? {
    guard let namespace = pods.first?.meta.namespace else { return nil }
    let rivals = selectors.filter { key, selector in
      key.namespace == namespace && pods.contains { selector.matches($0.meta.labelObject) }
    }.keys.sorted()
    guard rivals.count > 1 else { return nil }
    return Problem(
      reason: "AmbiguousSelector",
      message: "pods by selector \(text) are controlled by multiple HPAs: "
        + "[\(rivals.map(\.description).joined(separator: " "))]")
  }

  /// The status once the target has its new size, or had none to get.
  func status(after plan: Plan, isRescaled: Bool) -> JSONValue {
    guard isRescaled else { return plan.status }
    var status = plan.status
    var conditions = status["conditions"]?.arrayValue ?? []
    Conditions.set(
      [
        "type": "AbleToScale", "status": "True", "reason": "SucceededRescale",
        "message": .string(
          "the HPA controller was able to update the target scale to \(plan.replicas)"),
      ], in: &conditions, now: now.rfc3339())
    status["conditions"] = .array(conditions)
    status["lastScaleTime"] = .string(now.rfc3339())
    return status
  }

  /// The status where the target can't be read or changed.
  func status(failed reason: String, _ message: String) -> JSONValue {
    var status = autoscaler["status"] ?? [:]
    var conditions = status["conditions"]?.arrayValue ?? []
    Conditions.set(
      [
        "type": "AbleToScale", "status": "False", "reason": .string(reason),
        "message": .string(message),
      ], in: &conditions, now: now.rfc3339())
    status["conditions"] = .array(conditions)
    if status["desiredReplicas"] == nil { status["desiredReplicas"] = 0 }
    return status
  }

  /// The most that any metric asks for. Metrics that are missing must not make it fewer.
  private func wanted(by metrics: [Metric]) -> Result<(Int, String), Problem> {
    var most: (replicas: Int, name: String)?
    var problems: [Problem] = []
    for metric in metrics {
      switch metric.result {
      case .success(let replicas):
        if most.map({ replicas > $0.replicas }) ?? true { most = (replicas, metric.name) }
      case .failure(let problem): problems.append(problem)
      }
    }
    if let first = problems.first, most.map({ $0.replicas < currentReplicas }) ?? true {
      return .failure(first)
    }
    guard let most else {
      return .failure(
        Problem(reason: "InvalidMetricSourceType", message: "the autoscaler has no metrics"))
    }
    return .success((most.replicas, most.name))
  }

  /// How far back anything looks.
  var longestSeconds: Int64 {
    max(
      up.stabilizationSeconds, down.stabilizationSeconds, up.longestPeriodSeconds,
      down.longestPeriodSeconds)
  }

  /// Neither more nor fewer than everything that was wanted lately.
  private func steadied(_ wanted: Int, _ history: inout ScalingHistory)
    -> (replicas: Int, reason: String, message: String)
  {
    let upper =
      history.wanted(withinSeconds: up.stabilizationSeconds, of: now).min()
      .map { min($0, wanted) } ?? wanted
    let lower =
      history.wanted(withinSeconds: down.stabilizationSeconds, of: now).max()
      .map { max($0, wanted) } ?? wanted
    history.recommend(wanted, at: now, keepingSeconds: longestSeconds)
    let steady = min(max(currentReplicas, upper), lower)
    if steady > wanted {
      return (
        steady, "ScaleDownStabilized",
        "recent recommendations were higher than current one, applying the highest recent "
          + "recommendation"
      )
    }
    if steady < wanted {
      return (
        steady, "ScaleUpStabilized",
        "recent recommendations were lower than current one, applying the lowest recent "
          + "recommendation"
      )
    }
    return (steady, "ReadyForNewScale", "recommended size matches current size")
  }

  private func limited(_ wanted: Int, _ history: ScalingHistory)
    -> (replicas: Int, isLimited: Bool, reason: String, message: String)
  {
    // Without rules of its own an autoscaler may double its target, or bring it to four.
    let upper =
      behavior == nil
      ? max(2 * currentReplicas, 4) : up.upperLimit(currentReplicas, history, now: now)
    if wanted > currentReplicas, wanted > min(upper, maximum) {
      return upper < maximum
        ? (
          upper, true, "ScaleUpLimit",
          "the desired replica count is increasing faster than the maximum scale rate"
        )
        : (
          maximum, true, "TooManyReplicas",
          "the desired replica count is more than the maximum replica count"
        )
    }
    let lower = down.lowerLimit(currentReplicas, history, now: now)
    if wanted < currentReplicas, wanted < max(lower, minimum) {
      return lower > minimum
        ? (
          lower, true, "ScaleDownLimit",
          "the desired replica count is decreasing faster than the maximum scale rate"
        )
        : (
          minimum, true, "TooFewReplicas",
          "the desired replica count is less than the minimum replica count"
        )
    }
    return (
      wanted, false, "DesiredWithinRange", "the desired count is within the acceptable range"
    )
  }
}
