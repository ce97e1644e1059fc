import Foundation
import Keyspace
import Testing

@testable import SecretEncryption

@Suite struct SecretCipherTests {
  private let key: Key = Key("secrets/demo/a")
  private let template: [UInt8] = Array(#"{"metadata":{"resourceVersion":""},"v":"hidden"}"#.utf8)
  private var keyring: Keyring = Keyring()
  private let keyID: KeyID

  init() { keyID = keyring.generate() }

  private func object(_ revision: Revision) -> [UInt8] {
    Array(#"{"metadata":{"resourceVersion":"\#(revision)"},"v":"hidden"}"#.utf8)
  }

  private func encrypted() throws -> [UInt8] {
    try SecretCipher.encrypt(template, revisionOffset: 32, key: key, keyID: keyID, keyring: keyring)
  }

  private func failure(_ value: [UInt8], key: Key, keyring: Keyring) -> UnreadableValue.Cause? {
    do {
      _ = try SecretCipher.decrypt(value, key: key, revision: 1, keyring: keyring)
      return nil
    } catch { return error.cause }
  }

  @Test func decryptionInsertsTheRevision() throws {
    let value = try encrypted()
    #expect(SecretCipher.keyID(of: value) == keyID)
    #expect(value.firstRange(of: Array("hidden".utf8)) == nil)
    #expect(try value != encrypted())
    #expect(try SecretCipher.decrypt(value, key: key, revision: 42, keyring: keyring) == object(42))
  }

  @Test func plaintextOfOlderBuildsIsReadUnchanged() throws {
    let read = try SecretCipher.decrypt(object(7), key: key, revision: 7, keyring: Keyring())
    #expect(read == object(7))
  }

  @Test func alteredTruncatedAndMovedValuesAreRejected() throws {
    let value = try encrypted()
    for index in 36..<value.count {
      var altered = value
      altered[index] ^= 1
      #expect(failure(altered, key: key, keyring: keyring) == .corrupt)
      #expect(failure(Array(value[..<index]), key: key, keyring: keyring) == .corrupt)
    }
    #expect(failure(value, key: Key("secrets/demo/b"), keyring: keyring) == .corrupt)
    #expect(failure(value, key: key, keyring: Keyring()) == .unavailable)
  }

  @Test(arguments: [true, false])
  func reencryptionMovesToTheNewRevision(isPlaintext: Bool) throws {
    var keyring = keyring
    let next = keyring.generate()
    let entry = Entry(
      key: key, value: isPlaintext ? object(7) : try encrypted(), createRevision: 7, modRevision: 7)
    let value = try SecretCipher.reencrypt(entry, keyID: next, keyring: keyring)
    let onlyNext = keyring.filter { $0 == next }
    let read = try SecretCipher.decrypt(value, key: key, revision: 100, keyring: onlyNext)
    #expect(read == object(100))
  }

  @Test func aCorruptLineCostsOnlyItsKey() {
    var other = Keyring()
    let otherID = other.generate()
    let mismatched = keyring.text.replacingOccurrences(of: keyID, with: "0123456789abcdef")
    #expect(Keyring(text: "junk\n" + mismatched + other.text).ids == [otherID])
    #expect(Keyring(text: keyring.text) == keyring)
  }

  @Test func onlyTheRequesterOpensATransfer() throws {
    let requester = KeyTransfer.PrivateKey()
    let transfer = try KeyTransfer(sealing: keyring, for: requester.publicKey.rawRepresentation)
    #expect(transfer.open(with: requester) == keyring)
    #expect(transfer.open(with: KeyTransfer.PrivateKey()).ids.isEmpty)
  }

  @Test func sealedBackupKeysNeedTheirPassphrase() throws {
    let keys = BackupKeys(keyring: keyring, pki: ["ca.key": "private"])
    let passphrase = Array("right".utf8)
    let sealed = try keys.encoded(passphrase: passphrase, cost: 10)
    #expect(sealed.firstRange(of: Array("private".utf8)) == nil)
    #expect(try BackupKeys(encoded: sealed, passphrase: passphrase) == keys)
    #expect(try BackupKeys(encoded: keys.encoded(passphrase: nil), passphrase: nil) == keys)
    for wrong in [nil, [], Array("wrong".utf8)] as [[UInt8]?] {
      #expect(throws: EncryptionError.self) { try BackupKeys(encoded: sealed, passphrase: wrong) }
    }
    for bad in [[], [1], [2], [1, 255] + sealed[2...], Array(sealed.prefix(30))] as [[UInt8]] {
      #expect(throws: EncryptionError.self) { try BackupKeys(encoded: bad, passphrase: passphrase) }
    }
  }
}
