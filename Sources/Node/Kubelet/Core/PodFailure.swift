import JSONDocument
import KubernetesCore

/// Why a pod is ended, or not begun, by its node: what `status.reason` and `status.message` say.
struct PodFailure: Sendable, Hashable {
  var reason: String
  var message: String
  /// Whether the node is the cause and not the pod, which the `DisruptionTarget` condition reports.
  var isDisruption: Bool = false

  /// When the pod has been active for as long as it may; nil: it may forever.
  static func activeDeadline(_ pod: PodSpecification) -> Timestamp? {
    guard let seconds = pod.view.json.at("spec", "activeDeadlineSeconds")?.intValue,
      let start = pod.view.json.at("status", "startTime")?.stringValue
        .flatMap(Timestamp.init(parsing:))
    else { return nil }
    return start.adding(seconds: seconds)
  }

  static let deadlineExceeded = PodFailure(
    reason: "DeadlineExceeded",
    message: "Pod was active on the node longer than the specified deadline")
}
