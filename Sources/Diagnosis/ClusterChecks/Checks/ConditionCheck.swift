import JSONDocument
import KubernetesCore
import LogHistory

/// Does the status of an object that has no pods report a failure, or wait for too long?
///
/// It reads the API's conventions, and so also applies to every custom resource.
enum ConditionCheck: Check {
  static let resources: [GroupVersionResource] = [
    .services, .persistentVolumeClaims, .persistentVolumes, .horizontalPodAutoscalers,
    .definitions, .namespaces,
  ]
  /// The time after which a wait is a failure.
  static let patienceSeconds: Int64 = 300

  /// The parts of reasons that tell a failure from a wait, and of those that a user has asked for.
  private static let failureWords: [String] = [
    "Fail", "Error", "Invalid", "Conflict", "Denied", "NotFound", "Unsupported", "NotAllowed",
    "Exceeded", "Stalled", "Timeout", "Exception",
  ]
  private static let intendedWords: [String] = [
    "Suspend", "Pause", "Stopped", "Hibernat", "Disabled", "Completed", "ScaledToZero",
    "NoTraffic", "Inactive", "FileSystemResizePending",
  ]

  static func findings(of subject: Subject, _ object: JSONValue, in state: StateReader) -> [Finding]
  {
    // Metrics are missing while pods start, and throughout a fork.
    let isAutoscaler = subject.isOne(of: .horizontalPodAutoscalers)
    guard !isAutoscaler || state.earlier == nil else { return [] }
    let status = CoreV1.Pod(object).status
    let abnormal = Set(StatusReason.all(in: object).flatMap { [$0.subject, $0.reason] })
    let findings = status.conditions.compactMap { condition -> Finding? in
      let (title, words) = (
        "\(condition.type)=\(condition.status)", condition.type + condition.reason
      )
      guard isAbnormal(condition, byConvention: abnormal.contains(title)),
        !intendedWords.contains(where: words.contains)
      else {
        return nil
      }
      let isCurrent = condition.observedGeneration.map { $0 >= object.meta.generation } ?? true
      let hasFailed =
        !isAutoscaler && isCurrent && condition.status != "Unknown"
        && failureWords.contains(where: words.contains)
      let isLasting = hasFailed || state.hasWaited(since: condition.lastTransitionTime)
      // A failed run is often kept as a record.
      let isRun = condition.type == "Succeeded"
      let reason = [title, Disclosure.masking(condition.reason)].filter { !$0.isEmpty }
      return Finding(
        isLasting && !isRun ? .harm : .warning, .statusFailed, subject, aspect: condition.type,
        "reports \(reason.joined(separator: ": "))"
      ).quoting(condition.message)
    }
    // Summaries repeat the other conditions.
    let worst = findings.first { $0.severity == .harm } ?? findings.first
    return (worst ?? phase(of: subject, object, in: state)).map { [$0] } ?? []
  }

  /// A type that no convention knows is abnormal if it is false for a reason that names a failure.
  private static func isAbnormal(_ condition: CoreV1.PodCondition, byConvention: Bool) -> Bool {
    let (type, reason) = (condition.type, condition.reason)
    if type.hasPrefix("Not"), type.dropFirst(3).first?.isUppercase == true {
      return condition.status == "True"
    }
    guard !byConvention else { return true }
    let isNegative = (failureWords + ["Degraded", "Problem"]).contains(where: type.contains)
    let isDenial = reason.hasPrefix("No") && !reason.hasPrefix("Not")
    return condition.status == "False" && !isNegative
      && (["Reconciled", "Succeeded"].contains(type)
        || !isDenial && failureWords.contains(where: reason.contains))
  }

  private static func phase(of subject: Subject, _ object: JSONValue, in state: StateReader)
    -> Finding?
  {
    func finding(_ severity: Finding.Severity, _ message: String) -> Finding {
      Finding(severity, .statusFailed, subject, aspect: "phase", message)
    }
    if subject.isOne(of: .services) {
      let service = CoreV1.Service(object)
      guard service.spec.type == "LoadBalancer", service.status.loadBalancer.ingress.isEmpty,
        state.earlier == nil
      else { return nil }
      let isLate = state.hasWaited(since: object.meta.creationTimestamp)
      return finding(isLate ? .harm : .warning, "its load balancer has no address")
    }
    let status = CoreV1.Pod(object).status
    let message = "is in the phase \(status.phase)"
    switch status.phase {
    case "Lost", "Degraded": return finding(.harm, message).quoting(status.message)
    // Failed runs, such as backups and workflows, are often kept as a record.
    case "Failed", "Error": return finding(.warning, message).quoting(status.message)
    default: return nil
    }
  }

  /// Returns a finding if the deletion of any object waits for too long.
  static func findings(ofTerminating subject: Subject, _ object: JSONValue, in state: StateReader)
    -> [Finding]
  {
    guard state.earlier == nil, state.hasWaited(since: object.meta.deletionTimestamp) else {
      return []
    }
    let finalizers = object.meta.finalizers
    let cause = finalizers.isEmpty ? "" : "; it waits for the finalizer \(listed(finalizers))"
    return [Finding(.warning, .deletionBlocked, subject, "stays Terminating\(cause)")]
  }
}

extension StateReader {
  /// Whether a wait that began at `start` has lasted for too long.
  func hasWaited(since start: Timestamp?) -> Bool {
    start.map { now.seconds - $0.seconds > ConditionCheck.patienceSeconds } ?? false
  }
}
