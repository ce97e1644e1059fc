import Crypto
import Foundation
import Keyspace

/// Keys on their way to a member that lacks them, sealed with HPKE (RFC 9180).
///
/// The recipient's private key exists only in its memory and is replaced after one use, so the
/// copy of a transfer that stays in the log cannot be opened later.
struct KeyTransfer: Codable, Sendable, Hashable {
  typealias PrivateKey = Curve25519.KeyAgreement.PrivateKey

  static let prefix: Key = Key("cluster/key-transfers/")
  private static let info: Data = Data("taffrail key transfer".utf8)

  var encapsulatedKey: Data
  var ciphertext: Data

  static func key(_ member: UInt64) -> Key { Key("\(prefix)\(member)") }

  /// Returns the keys; none if the transfer was sealed for an earlier process.
  func open(with privateKey: PrivateKey) -> Keyring {
    guard
      var recipient = try? HPKE.Recipient(
        privateKey: privateKey, ciphersuite: .Curve25519_SHA256_ChachaPoly, info: Self.info,
        encapsulatedKey: encapsulatedKey),
      let text = try? recipient.open(ciphertext)
    else { return Keyring() }
    return Keyring(text: String(decoding: text, as: UTF8.self))
  }
}

extension KeyTransfer {
  init(sealing keyring: Keyring, for publicKey: Data) throws {
    var sender = try HPKE.Sender(
      recipientKey: try Curve25519.KeyAgreement.PublicKey(rawRepresentation: publicKey),
      ciphersuite: .Curve25519_SHA256_ChachaPoly, info: Self.info)
    let ciphertext = try sender.seal(Data(keyring.text.utf8))
    self.init(encapsulatedKey: sender.encapsulatedKey, ciphertext: ciphertext)
  }
}
