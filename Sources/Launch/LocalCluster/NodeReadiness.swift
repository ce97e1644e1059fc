import Foundation
import JSONDocument
import KubernetesCore
import Supervision

/// Whether a node's kubelet has reported that it can run pods.
enum NodeReadiness: Equatable {
  case ready
  case notReady(reason: String)

  /// Reads the Ready condition of `node`. A condition that is older than `reportedSince` comes from
  /// an earlier run of the kubelet and does not count.
  init(_ node: JSONValue?, reportedSince: Date?) {
    let conditions = node?["status"]?["conditions"]?.arrayValue ?? []
    guard let condition = conditions.first(where: { $0["type"]?.stringValue == "Ready" }) else {
      self = .notReady(reason: "the kubelet has not registered")
      return
    }
    let heartbeat = condition["lastHeartbeatTime"]?.stringValue.flatMap { Timestamp(parsing: $0) }
    if let reportedSince, heartbeat?.seconds ?? 0 < Int64(reportedSince.timeIntervalSince1970) {
      self = .notReady(reason: "the kubelet has not reported since the cluster started")
    } else if condition["status"]?.stringValue == "True" {
      self = .ready
    } else {
      self = .notReady(reason: condition["message"]?.stringValue ?? "the node is not Ready")
    }
  }

  /// Whether the kubelet's test sandbox failed, which waiting rarely fixes.
  var cannotStartPods: Bool {
    guard case .notReady(let reason) = self else { return false }
    return reason.contains("cannot start a pod sandbox")
  }
}
