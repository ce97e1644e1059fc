import KubernetesClient
import KubernetesCore

/// The timers and unconfirmed writes of one volume. Times are milliseconds of a monotonic clock.
///
/// A new leader starts without it: timers restart, and the earlier leader's writes are fenced.
struct AttachmentMemory: Sendable, Equatable {
  /// A `FailedAttachVolume` Event.
  struct Warning: Sendable, Hashable {
    var pod: ObjectReference
    var message: String
  }

  /// The time since which no pod has needed each attachment, by UID.
  var unneededSince: [String: Int64] = [:]
  /// The time since which each attachment has waited for its attacher, by UID.
  var pendingSince: [String: Int64] = [:]
  /// The time at which each warning that still applies was last recorded.
  var warnings: [Warning: Int64] = [:]
  /// The UIDs of attachments whose deletion was sent. It can still commit after a timeout, so they
  /// are never offered to a kubelet again.
  var detaching: Set<String> = []
  /// By node, the `resourceVersion` on which an addition to `volumesAttached` was sent. It can
  /// still commit while the Node has that version.
  var reporting: [String: String] = [:]

  /// Records a write before it is sent.
  mutating func willSend(_ step: AttachmentPlanner.Step) {
    switch step {
    case .detach(let attachment, _): detaching.insert(attachment.metadata.uid)
    case .report(let node): reporting[node.metadata.name] = node.metadata.resourceVersion
    case .attach, .withdraw: break
    }
  }
}
