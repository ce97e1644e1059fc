import Foundation
import Keyspace

/// The replicated lifecycle of the keys: pending, active, retired, destroyed. Holds IDs only.
///
/// Every Secret write compares this record's revision, so no write that uses a retired key, or no
/// key, commits after a key is activated.
public struct EncryptionRecord: Codable, Sendable, Hashable {
  public static let key: Key = Key("cluster/encryption")

  /// Cluster ID in hexadecimal. Differs from the server's after a restore, until it is adopted.
  public var cluster: String
  /// The key for new writes. Every member held it when it was activated.
  public var active: KeyID?
  /// The key being distributed. No value is encrypted with it.
  public var pending: KeyID?
  /// Formerly active keys, which history and Secrets awaiting re-encryption still need.
  public var retired: [KeyID] = []
  /// Keys that every member deletes.
  public var destroyed: [KeyID] = []
  /// Whether Secrets may be written unencrypted. True only while older builds may be members.
  public var allowsPlaintext: Bool = false

  /// Keys that every member must hold.
  public var liveKeys: Set<KeyID> { Set(retired + [active, pending].compactMap(\.self)) }

  /// Replaces the pending key, if any, and schedules its deletion.
  mutating func setPending(_ keyID: KeyID?) {
    if let pending { destroyed.append(pending) }
    pending = keyID
  }

  mutating func activatePending() {
    if let active { retired.append(active) }
    active = pending
    pending = nil
    allowsPlaintext = false
  }
}

extension EncryptionRecord {
  /// Decodes the stored value of `key`.
  public init?(value: [UInt8]) {
    guard let record = StoredJSON.decode(Self.self, from: value) else { return nil }
    self = record
  }
}

/// The keys that one member holds durably.
struct KeyReport: Codable, Sendable, Hashable {
  static let prefix: Key = Key("cluster/keys/")

  var cluster: String
  var keys: [KeyID]
  /// An X25519 public key, set while the member lacks a key. See `KeyTransfer`.
  var request: Data?

  static func key(_ member: UInt64) -> Key { Key("\(prefix)\(member)") }
}

/// JSON coding of the small records that servers exchange through the store.
enum StoredJSON {
  static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) -> Value? {
    try? JSONDecoder().decode(type, from: Data(bytes))
  }

  static func encode(_ value: some Encodable) -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    // The records hold only strings, integers, booleans and data, which always encode.
    return Array(try! encoder.encode(value))
  }

  static func put(_ value: some Encodable, at key: Key) -> Mutation {
    .put(key: key, value: encode(value), revisionOffset: nil)
  }
}
