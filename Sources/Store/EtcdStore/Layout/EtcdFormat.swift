import Foundation
import Keyspace

/// The value that marks a prefix as Taffrail's: `taffrail VERSION CLUSTER-ID ORIGIN`.
struct EtcdFormat: Sendable, Hashable {
  enum Origin: String, Sendable {
    case created
    /// A restore has begun and not finished.
    case restoring
    case restored
  }

  static let version: Int = 1
  private static let magic: String = "taffrail"

  var clusterID: UInt64
  var origin: Origin
  /// The revision that wrote the value. Every transaction compares it.
  var revision: Revision = 0

  /// The revision at which the cluster's history begins.
  var firstRevision: Revision { origin == .created ? 0 : revision }

  var value: Data {
    Data("\(Self.magic) \(Self.version) \(String(clusterID, radix: 16)) \(origin.rawValue)".utf8)
  }
}

extension EtcdFormat {
  /// Returns `nil` for another program's value.
  ///
  /// - Throws: For a version that this build does not support.
  init?(_ pair: KeyValue) throws(EtcdError) {
    let words = String(decoding: pair.value, as: UTF8.self).split(separator: " ").map(String.init)
    guard words.count >= 2, words[0] == Self.magic, let version = Int(words[1]) else { return nil }
    guard version == Self.version, words.count == 4, let clusterID = UInt64(words[2], radix: 16),
      let origin = Origin(rawValue: words[3])
    else {
      throw .unusable(
        "the data in etcd has layout version \(version), which this build cannot read; run the "
          + "build that wrote it or a newer one")
    }
    self.init(clusterID: clusterID, origin: origin, revision: pair.revision)
  }
}
