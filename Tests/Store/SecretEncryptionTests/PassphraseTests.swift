import Crypto
import Foundation
import Testing

@testable import SecretEncryption

struct PassphraseTests {
  private static let keys: BackupKeys = BackupKeys(keyring: Keyring(), pki: ["ca.key": "key"])

  /// One passphrase, as editors and shells save it.
  private static func files(_ text: String) -> [[UInt8]] {
    let crlf = text.replacingOccurrences(of: "\n", with: "\r\n")
    let utf8 = [text, text + "\n", text + "\n\n", crlf + "\r\n", crlf + "\r\n\r\n"]
    return (utf8 + utf8.map { "\u{FEFF}" + $0 }).map { Array($0.utf8) }
      + [[0xFF, 0xFE] + (crlf + "\r\n").utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }]
  }

  /// Seals as released builds do: with the file's bytes up to its final line break.
  private static func sealedByEarlierBuild(file: [UInt8]) throws -> [UInt8] {
    var bytes = file
    if bytes.last == 0x0A { bytes.removeLast() }
    if bytes.last == 0x0D { bytes.removeLast() }
    let salt = [UInt8](repeating: 7, count: 16)
    let box = try AES.GCM.seal(
      Array(try keys.encoded(passphrase: nil).dropFirst()),
      using: try Passphrase.key(bytes, salt: salt, cost: 10), authenticating: [1, 10] + salt)
    return [1, 10] + salt + (try #require(box.combined))
  }

  @Test(arguments: ["correct horse", "zwei\nZeilen ü"])
  func everySavedFormOpensBackupsSealedWithAnyOther(text: String) throws {
    let files = Self.files(text)
    let bigEndian: [UInt8] =
      [0xFE, 0xFF] + text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
    for file in files + [bigEndian, Array("\n\(text) \n \n".utf8)] {
      #expect(Passphrase.normalized(file) == Array(text.utf8))
    }
    for (index, file) in files.enumerated() {
      let other = files[(index + 6) % files.count]
      for sealed in [
        try Self.sealedByEarlierBuild(file: file),
        try Self.keys.encoded(passphrase: file, cost: 10),
      ] {
        #expect(try BackupKeys(encoded: sealed, passphrase: other) == Self.keys)
      }
    }
  }

  @Test(arguments: [
    [0x20, 0x61, 0x20, 0x0A, 0x0A, 0x0A], [0x20, 0x0A], [0x80, 0x20, 0x0A, 0x0A],
  ])
  func anUnchangedFileOpensItsEarlierBackups(file: [UInt8]) throws {
    let sealed = try Self.sealedByEarlierBuild(file: file)
    #expect(try BackupKeys(encoded: sealed, passphrase: file) == Self.keys)
  }

  @Test func aBlankFileSealsNothing() {
    let error = #expect(throws: EncryptionError.self) {
      try Self.keys.encoded(passphrase: Array("\u{FEFF}\n\n".utf8), cost: 10)
    }
    #expect(error?.description.contains("blank") == true)
  }
}
