/// One step of a key rotation, as `taffrail secrets` posts it to `/taffrail/members`.
///
/// Every step is safe to repeat, and every response is an `EncryptionStatus`.
public enum RotationRequest: String, Sendable, CaseIterable {
  case status = "secret-keys-status"
  /// Generates a key. It becomes active once every member holds it.
  case begin = "secret-keys-begin"
  /// Rewrites one batch of the live Secrets that are not under the active key.
  case reencrypt = "secret-keys-reencrypt"
  /// Deletes one batch of the live Secrets whose key no member holds.
  case deleteUnreadable = "secret-keys-delete-unreadable"
  /// Destroys the retired keys, provided that no live Secret needs re-encryption.
  case destroyRetired = "secret-keys-destroy-retired"

  private struct Body: Codable {
    var change: String
  }

  public init?(body: [UInt8]) {
    self.init(rawValue: StoredJSON.decode(Body.self, from: body)?.change ?? "")
  }

  public var body: [UInt8] { StoredJSON.encode(Body(change: rawValue)) }
}

/// The state of Secret encryption in a cluster.
public struct EncryptionStatus: Codable, Sendable, Hashable {
  public struct Member: Codable, Sendable, Hashable {
    public var id: UInt64
    public var supportsEncryption: Bool
    /// Pending, active and retired keys that the member has not reported.
    public var missingKeys: [KeyID]
    /// Destroyed keys that the member has not deleted yet.
    public var undeletedKeys: [KeyID]
  }

  public var activeKey: KeyID?
  public var pendingKey: KeyID?
  public var retiredKeys: [KeyID]
  public var members: [Member]
  /// Live Secrets under the active key.
  public var currentSecrets: Int = 0
  /// Live Secrets under another key.
  public var outdatedSecrets: Int = 0
  public var plaintextSecrets: Int = 0

  public var json: [UInt8] { StoredJSON.encode(self) }
}

extension EncryptionStatus {
  public init?(json: [UInt8]) {
    guard let status = StoredJSON.decode(Self.self, from: json) else { return nil }
    self = status
  }
}
