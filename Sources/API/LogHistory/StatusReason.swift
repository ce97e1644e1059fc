import JSONDocument
import KubernetesCore

/// A failure or a wait that an object's status reports. Contains users' text.
public struct StatusReason: Sendable, Hashable {
  /// Conditions that report a problem when they are true, by the end of their type.
  private static let negativeSuffixes: [String] = [
    "Failure", "Failed", "FailureTarget", "Error", "Pressure", "Unavailable", "DisruptionTarget",
    "Degraded", "Stalled", "Suspended", "Denied", "Remaining", "Pending",
  ]
  /// Conditions that report a problem unless they are true.
  private static let positiveSuffixes: [String] = [
    "Ready", "Available", "Scheduled", "Healthy", "Established", "Accepted", "Synced", "Programmed",
    "AbleToScale", "ScalingActive", "DisruptionAllowed",
  ]

  /// Such as `Unschedulable` or `CrashLoopBackOff`.
  public var reason: String
  /// The part of the status, such as `container app` or `PodScheduled=False`; may be empty.
  public var subject: String
  public var message: String

  public init(reason: String, subject: String = "", message: String) {
    self.reason = Disclosure.masking(reason)
    self.subject = subject
    self.message = Disclosure.masking(message)
  }

  /// `CrashLoopBackOff (container app): back-off 10s`.
  public var text: String {
    reason + (subject.isEmpty ? "" : " (\(subject))") + (message.isEmpty ? "" : ": \(message)")
  }

  /// Reads the status of an object of any kind by the API's conventions, most specific part first.
  public static func all(in object: JSONValue) -> [StatusReason] {
    let status = CoreV1.Pod(object).status
    var reasons: [StatusReason] = []
    if !status.reason.isEmpty {
      reasons.append(StatusReason(reason: status.reason, message: status.message))
    }
    reasons += status.allContainerStatuses.compactMap(Self.init(container:))
    let abnormal = status.conditions.filter(isAbnormal)
    let symptoms = ["Ready", "Available"]
    let conditions =
      abnormal.filter { !symptoms.contains($0.type) }
      + abnormal.filter { symptoms.contains($0.type) }
    // Any other reason explains a lack of readiness better.
    let isExplained = !reasons.isEmpty || conditions.contains { !$0.type.hasSuffix("Ready") }
    for condition in conditions where condition.type != "ContainersReady" {
      if condition.reason == "ContainersNotReady", isExplained { continue }
      let state = "\(condition.type)=\(condition.status)"
      reasons.append(
        condition.reason.isEmpty
          ? StatusReason(reason: state, message: condition.message)
          : StatusReason(reason: condition.reason, subject: state, message: condition.message))
    }
    return reasons
  }

  private static func isAbnormal(_ condition: CoreV1.PodCondition) -> Bool {
    let (type, isTrue) = (condition.type, condition.status == "True")
    if condition.reason == "PodCompleted" { return false }
    // For many custom resources, a false Progressing means that the work is done.
    if type == "Progressing" { return !isTrue && isFailure(condition.reason) }
    if negativeSuffixes.contains(where: type.hasSuffix) { return isTrue }
    return !isTrue && positiveSuffixes.contains(where: type.hasSuffix)
  }

  private static func isFailure(_ reason: String) -> Bool {
    ["Exceeded", "Error", "Failed", "Paused"].contains(where: reason.hasSuffix)
  }

  /// Fails for a container that has neither failed nor is waiting.
  private init?(container: CoreV1.ContainerStatus) {
    let (state, last) = (container.state, container.lastState.terminated)
    let restarts = container.restartCount ?? 0
    var parts: [String]
    if state.waiting.isPresent {
      // The init containers have the reason.
      if state.waiting.reason == "PodInitializing" { return nil }
      reason = state.waiting.reason.isEmpty ? "Waiting" : state.waiting.reason
      parts = [
        Disclosure.masking(state.waiting.message), last.isPresent ? "last \(Self.exit(last))" : "",
      ]
    } else if state.terminated.isPresent {
      guard state.terminated.exitCode ?? 0 != 0 || restarts > 0 && last.exitCode == 0 else {
        return nil
      }
      reason = state.terminated.reason.isEmpty ? "Terminated" : state.terminated.reason
      parts = [Self.exit(state.terminated, namesReason: false)]
    } else if last.isPresent {
      reason = "Restarted"
      parts = ["last \(Self.exit(last))"]
    } else {
      return nil
    }
    if restarts > 0 { parts.append(restarts == 1 ? "1 restart" : "\(restarts) restarts") }
    subject = "container \(container.name)"
    message = parts.filter { !$0.isEmpty }.joined(separator: "; ")
  }

  private static func exit(_ state: CoreV1.ContainerStateTerminated, namesReason: Bool = true)
    -> String
  {
    let message = Disclosure.masking(state.message).split(whereSeparator: \.isNewline)
      .joined(separator: " ")
    let details = [namesReason ? state.reason : "", message].filter { !$0.isEmpty }
    return "exit code \(state.exitCode ?? 0)"
      + (details.isEmpty ? "" : " (\(details.joined(separator: ": ")))")
  }
}

extension CoreV1.PodStatus {
  var allContainerStatuses: [CoreV1.ContainerStatus] {
    initContainerStatuses + containerStatuses + ephemeralContainerStatuses
  }
}
