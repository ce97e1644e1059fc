import JSONDocument
import KubernetesCore

// Conditions and container states in words, in place of the paths of their fields.
extension ChangeSummary {
  private static let reasonCharacters: Int = 240
  private static let statusLists: [String] = [
    "status.conditions", "status.containerStatuses", "status.initContainerStatuses",
    "status.ephemeralContainerStatuses",
  ]

  /// Whether `newReasons` or `transitions` describe the field at `path`.
  static func isStatusDetail(_ path: String) -> Bool {
    path == "status.reason" || path == "status.message"
      || statusLists.contains(where: path.hasPrefix)
  }

  /// The failures and waits that `new` reports and `old` did not.
  static func newReasons(from old: JSONValue, to new: JSONValue) -> [String] {
    let known = Set(StatusReason.all(in: old))
    return StatusReason.all(in: new).filter { !known.contains($0) }.map {
      line($0.text, limit: reasonCharacters)
    }
  }

  /// The conditions and containers that changed their state without reporting a problem.
  static func transitions(from old: JSONValue, to new: JSONValue) -> [String] {
    let (before, after) = (CoreV1.Pod(old).status, CoreV1.Pod(new).status)
    let reported = Set(StatusReason.all(in: new).flatMap { [$0.subject, $0.reason] })
    let known = Set(states(of: before))
    let types = Set(after.conditions.map(\.type))
    return states(of: after).filter { !known.contains($0) && !reported.contains($0.subject) }
      .map { line($0.subject + Disclosure.masking($0.detail), limit: reasonCharacters) }
      + before.conditions.filter { !types.contains($0.type) }.map { "\($0.type) cleared" }
  }

  private struct State: Hashable {
    var subject: String
    var detail: String
  }

  /// Readiness first.
  private static func states(of status: CoreV1.PodStatus) -> [State] {
    let conditions = status.conditions
    let ordered =
      conditions.filter { $0.type == "Ready" } + conditions.filter { $0.type != "Ready" }
    return ordered.map {
      State(subject: "\($0.type)=\($0.status)", detail: $0.reason.isEmpty ? "" : " (\($0.reason))")
    }
      + status.allContainerStatuses.map { container in
        let state = container.state
        let detail =
          state.running.isPresent
          ? " running" : state.terminated.isPresent ? " completed" : " waiting"
        return State(subject: "container \(container.name)", detail: detail)
      }
  }
}
