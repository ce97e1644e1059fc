import Crypto
import Foundation
import JSONDocument
import Keyspace

/// The stored form of a Secret: `taffrail:aesgcm:v1:KEYID:`, then nonce, ciphertext and tag.
///
/// The whole object is encrypted, so values copied into annotations are covered. The associated
/// data is the header and the storage key, so a value cannot be moved to another Secret. The
/// replica cannot insert the revision into ciphertext; its offset is encrypted with the object
/// and the reader inserts it.
public enum SecretCipher {
  /// Name of this format in feature reports.
  public static let feature: String = "secret-encryption-v1"
  /// Prefix of the storage keys whose values are encrypted.
  public static let prefix: Key = Key("secrets/")

  private static let magic: [UInt8] = Array("taffrail:aesgcm:v1:".utf8)
  private static let headerBytes: Int = magic.count + Keyring.idLength + 1
  private static let offsetBytes: Int = 4

  /// Returns the ID of the key that encrypted `value`; `nil` for plaintext.
  public static func keyID(of value: [UInt8]) -> KeyID? {
    guard value.count >= headerBytes, value.starts(with: magic) else { return nil }
    return String(decoding: value[magic.count..<(headerBytes - 1)], as: UTF8.self)
  }

  /// Encrypts `value` for storage under `key`, with a random nonce.
  ///
  /// - Parameter revisionOffset: Position at which `decrypt` inserts the revision.
  public static func encrypt(
    _ value: [UInt8], revisionOffset: Int?, key: Key, keyID: KeyID, keyring: Keyring
  ) throws(UnreadableValue) -> [UInt8] {
    guard let secret = keyring[keyID] else { throw missing(keyID) }
    let header = magic + keyID.utf8 + [UInt8(ascii: ":")]
    let offset = UInt32(clamping: revisionOffset.map { $0 + 1 } ?? 0)
    let plaintext = withUnsafeBytes(of: offset.littleEndian) { Array($0) } + value
    let box = try? AES.GCM.seal(plaintext, using: secret, authenticating: header + key.bytes)
    guard let combined = box?.combined else {
      throw UnreadableValue(.corrupt, "AES-GCM failed with key \(keyID)")
    }
    return header + combined
  }

  /// Returns the object that was written at `revision`. Plaintext is returned unchanged.
  public static func decrypt(_ value: [UInt8], key: Key, revision: Revision, keyring: Keyring)
    throws(UnreadableValue) -> [UInt8]
  {
    guard let keyID = keyID(of: value) else { return value }
    guard let secret = keyring[keyID] else { throw missing(keyID) }
    guard let box = try? AES.GCM.SealedBox(combined: value[headerBytes...]),
      let plaintext = try? AES.GCM.open(
        box, using: secret, authenticating: Array(value[..<headerBytes]) + key.bytes),
      plaintext.count >= offsetBytes
    else {
      throw UnreadableValue(
        .corrupt, "its value fails authentication with key \(keyID); restore it from a backup")
    }
    let offset = plaintext.prefix(offsetBytes).reversed().reduce(0) { $0 << 8 | Int($1) } - 1
    var object = [UInt8](plaintext.dropFirst(offsetBytes))
    if offset >= 0, offset <= object.count {
      object.insert(contentsOf: String(revision).utf8, at: offset)
    }
    return object
  }

  /// Encrypts a stored Secret, plaintext or not, under `keyID` for writing at a new revision.
  static func reencrypt(_ entry: Entry, keyID: KeyID, keyring: Keyring)
    throws(UnreadableValue) -> [UInt8]
  {
    var object = try decrypt(
      entry.value, key: entry.key, revision: entry.modRevision, keyring: keyring)
    let path = [Array("metadata".utf8), Array("resourceVersion".utf8)]
    var offset: Int?
    if let quoted = JSONScan.range(of: path, in: object), quoted.count >= 2 {
      object.removeSubrange((quoted.lowerBound + 1)..<(quoted.upperBound - 1))
      offset = quoted.lowerBound + 1
    }
    return try encrypt(
      object, revisionOffset: offset, key: entry.key, keyID: keyID, keyring: keyring)
  }

  /// Returns the error for a value whose key was destroyed by a rotation.
  public static func destroyed(_ keyID: KeyID) -> UnreadableValue {
    UnreadableValue(.erased, "encryption key \(keyID) was destroyed")
  }

  static func missing(_ keyID: KeyID) -> UnreadableValue {
    UnreadableValue(
      .unavailable,
      "encryption key \(keyID) is missing from this server's \(Keyring.fileName) file; start a "
        + "server that has it, or copy that file from another server's data directory")
  }
}
