import Keyspace

/// The record that a restore or a recovery leaves in the cluster that it creates.
///
/// It is an ordinary key, so earlier builds replicate and ignore it.
public struct RecoveryRecord: Sendable, Hashable {
  public static let key: Key = Key("cluster/recovery")

  /// Orders the clusters that descend from one another: the time of the recovery in Unix
  /// milliseconds, raised above the epoch of the source.
  public var epoch: UInt64
  /// The newest revision that was taken from the source.
  public var sourceRevision: Revision
  /// The first revision of the new cluster. Lost servers may have used the revisions between the
  /// two for writes that this cluster does not have.
  public var firstRevision: Revision

  init(epoch: UInt64, sourceRevision: Revision, firstRevision: Revision) {
    self.epoch = epoch
    self.sourceRevision = sourceRevision
    self.firstRevision = firstRevision
  }

  /// Returns nil unless `state` has the record of the cluster `clusterID`.
  public init?(reading state: any KeyspaceReader, clusterID: UInt64) {
    self.init(value: state.get(Self.key)?.value, clusterID: clusterID)
  }

  init?(value: [UInt8]?, clusterID: UInt64) {
    guard let value else { return nil }
    let words = String(decoding: value, as: UTF8.self).split(separator: " ")
    let numbers = words.dropFirst().compactMap { UInt64($0) }
    guard numbers.count >= 3, UInt64(words[0], radix: 16) == clusterID else { return nil }
    self.init(epoch: numbers[0], sourceRevision: numbers[1], firstRevision: numbers[2])
  }

  func value(clusterID: UInt64) -> [UInt8] {
    Array("\(String(clusterID, radix: 16)) \(epoch) \(sourceRevision) \(firstRevision)".utf8)
  }

  /// Returns whether only a lost server can have issued `revision`.
  func skips(_ revision: Revision) -> Bool { revision > sourceRevision && revision < firstRevision }
}
