/// A call that recent etcd (3.5.30) permits only to users with its root role.
public enum EtcdPrivilege: String, Sendable, CaseIterable {
  case status = "Status"
  case compact = "Compact"

  /// Names the missing role, the effect and the remedy.
  public var warning: String {
    let effect =
      switch self {
      case .status: "etcd's size and alarms are unknown, and history has no size limit"
      case .compact: "history is not compacted, so etcd grows until its quota"
      }
    let alternative =
      self == .compact
      ? ", or set etcd.compaction to false and etcd's --auto-compaction-retention" : ""
    return "the etcd user lacks the root role, which \(rawValue) needs: \(effect); run `etcdctl "
      + "user grant-role USER root`\(alternative)"
  }
}
