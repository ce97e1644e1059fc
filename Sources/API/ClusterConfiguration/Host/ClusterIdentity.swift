/// Distinguishes a cluster of hosts from those that a restore or a recovery made of it, which have
/// the same CA.
public struct ClusterIdentity: Sendable, Hashable, Codable, CustomStringConvertible {
  /// The cluster ID, in hexadecimal.
  public var id: String
  /// 0 for a cluster from `taffrail init`; higher after each restore or recovery.
  public var epoch: UInt64

  public init(id: UInt64, epoch: UInt64 = 0) {
    self.id = String(id, radix: 16)
    self.epoch = epoch
  }

  public var description: String { id }

  /// Returns whether a server that reports `other` belongs to this cluster. An earlier build reports
  /// nothing, and never ran the restore or recovery that starts an epoch.
  public func includes(_ other: ClusterIdentity?) -> Bool {
    other.map { $0.id == id } ?? (epoch == 0)
  }

  /// Returns whether hosts of `other` move to this cluster by themselves. They never move back.
  public func succeeds(_ other: ClusterIdentity) -> Bool { id != other.id && epoch > other.epoch }
}
