import Keyspace

/// Why the projection, or the history in it, could not do something.
public enum ProjectionError: Error, Sendable, Hashable, CustomStringConvertible {
  /// The file is not what was written. It can be made again from the log or a peer.
  case damaged(String)
  /// The disk is full; nothing was changed.
  case noSpace(String)
  /// What is on the disk is not known any more: the database must not be used until it was opened anew.
  case syncFailed(String)
  case otherCluster(found: UInt64, expected: UInt64)
  case otherReplica(found: UInt64, expected: UInt64)
  /// A newer program made the file.
  case newerVersion(Int)
  /// History before `oldest` is no longer kept.
  case compacted(oldest: Revision)
  /// The revision is yet to come.
  case future(current: Revision)
  /// There is nothing to read.
  case missing(String)
  case failed(String)

  public var description: String {
    switch self {
    case .damaged(let reason): "the projection is corrupt: \(reason)"
    case .noSpace(let reason): "no disk space left for the projection: \(reason)"
    case .syncFailed(let reason): "syncing the projection failed: \(reason)"
    case .otherCluster(let found, let expected):
      "the projection belongs to cluster \(String(found, radix: 16)), not to "
        + "\(String(expected, radix: 16)); check the data directory path"
    case .otherReplica(let found, let expected):
      "the projection belongs to replica \(found), not to \(expected); check the data "
        + "directory path"
    case .newerVersion(let version):
      "the projection has unsupported version \(version); use the build that wrote it or "
        + "a newer one"
    case .compacted(let oldest): "history before revision \(oldest) has been compacted"
    case .future(let current): "the latest revision is \(current)"
    case .missing(let reason), .failed(let reason): reason
    }
  }
}
