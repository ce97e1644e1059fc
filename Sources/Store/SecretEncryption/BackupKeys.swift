import Crypto
import Foundation

/// The key material in a backup: Secret encryption keys, CAs and service account keys.
///
/// Encoded as the byte 0 and JSON, or, sealed, as the byte 1, the scrypt cost exponent, a salt of
/// 16 bytes, and the JSON under AES-256-GCM with the preceding bytes as associated data.
/// A `passphrase` parameter is the content of a passphrase file; see `Passphrase`.
public struct BackupKeys: Sendable, Equatable {
  private struct Content: Codable {
    var secretKeys: String
    var pki: [String: String]
  }

  /// scrypt's N is 2 to this power; with r = 8 and p = 1 it takes 128 MiB.
  public static let defaultCost: UInt8 = 17
  private static let costs: ClosedRange<UInt8> = 10...20
  private static let saltBytes: Int = 16
  private static let headerBytes: Int = 2 + saltBytes

  public var keyring: Keyring
  /// Contents of files in the `pki` directory, by name.
  public var pki: [String: String]

  public init(keyring: Keyring, pki: [String: String]) {
    self.keyring = keyring
    self.pki = pki
  }

  /// - Throws: If the keys are sealed and `passphrase` is missing or wrong.
  public init(encoded: [UInt8], passphrase: [UInt8]?) throws(EncryptionError) {
    let json =
      Self.isSealed(encoded)
      ? try Self.unseal(encoded, passphrase: passphrase) : Array(encoded.dropFirst())
    guard let format = encoded.first, format <= 1,
      let content = StoredJSON.decode(Content.self, from: json)
    else { throw Self.unknownFormat }
    self.init(keyring: Keyring(text: content.secretKeys), pki: content.pki)
  }

  public static func isSealed(_ encoded: [UInt8]) -> Bool { encoded.first == 1 }

  public func encoded(passphrase: [UInt8]?, cost: UInt8 = defaultCost) throws(EncryptionError)
    -> [UInt8]
  {
    let json = StoredJSON.encode(Content(secretKeys: keyring.text, pki: pki))
    guard let passphrase else { return [0] + json }
    let header = [1, cost] + (0..<Self.saltBytes).map { _ in UInt8.random(in: .min ... .max) }
    let key = try Self.key(Passphrase.normalized(passphrase), header: header)
    guard let sealed = (try? AES.GCM.seal(json, using: key, authenticating: header))?.combined
    else { throw EncryptionError("AES-GCM failed to seal the backup's keys") }
    return header + sealed
  }

  private static let unknownFormat: EncryptionError = EncryptionError(
    "the backup's keys have an unknown format; use the build that made the backup")

  private static func unseal(_ encoded: [UInt8], passphrase: [UInt8]?) throws(EncryptionError)
    -> [UInt8]
  {
    guard let passphrase else {
      throw EncryptionError("the backup's keys are sealed; pass --passphrase-file")
    }
    guard encoded.count > headerBytes,
      let box = try? AES.GCM.SealedBox(combined: encoded[headerBytes...])
    else { throw unknownFormat }
    let header = Array(encoded[..<headerBytes])
    for candidate in Passphrase.candidates(passphrase) {
      let key = try key(candidate, header: header)
      if let json = try? AES.GCM.open(box, using: key, authenticating: header) {
        return Array(json)
      }
    }
    throw EncryptionError(
      "wrong passphrase for the backup's keys; pass the --passphrase-file that sealed them")
  }

  private static func key(_ passphrase: [UInt8], header: [UInt8]) throws(EncryptionError)
    -> SymmetricKey
  {
    guard costs.contains(header[1]) else { throw unknownFormat }
    return try Passphrase.key(passphrase, salt: Array(header[2...]), cost: header[1])
  }
}
