import Crypto
import CryptoExtras
import Foundation
import UserText

/// Derives keys from the content of a passphrase file, however an editor saved it.
public enum Passphrase {
  private static let maximumBytes: Int = 4_096
  /// UTF-16 with CRLF takes up to four bytes for one.
  private static let maximumFileBytes: Int = 4 * maximumBytes + 64

  /// Returns the bytes of a passphrase file.
  public static func read(file: String) throws(EncryptionError) -> [UInt8] {
    guard let handle = FileHandle(forReadingAtPath: file) else {
      throw EncryptionError(
        "cannot open the passphrase file \(file): \(String(cString: strerror(errno)))")
    }
    defer { try? handle.close() }
    let bytes = [UInt8]((try? handle.read(upToCount: maximumFileBytes + 1)) ?? Data())
    guard bytes.count <= maximumFileBytes, !withoutLineBreak(bytes).isEmpty,
      normalized(bytes).count <= maximumBytes
    else {
      throw EncryptionError("the passphrase file \(file) must hold 1 to \(maximumBytes) bytes")
    }
    return bytes
  }

  /// Returns the passphrase that seals: the text as UTF-8 with LF, without surrounding white space.
  /// Content that is not text only loses a final line break.
  public static func normalized(_ content: [UInt8]) -> [UInt8] {
    guard let text = UserText.decodeExactly(content) else { return withoutLineBreak(content) }
    func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 || byte == 0x0A }
    var bytes = Array(text.utf8.drop(while: isSpace))
    while bytes.last.map(isSpace) == true { bytes.removeLast() }
    return bytes
  }

  /// Returns the passphrases that may have sealed a backup, the likeliest first.
  ///
  /// Earlier builds used a file's bytes up to its final line break. So the list has that form of
  /// `content`, and of the common ways to save the same text.
  static func candidates(_ content: [UInt8]) -> [[UInt8]] {
    let passphrase = normalized(content)
    var files = [content]
    if !passphrase.isEmpty, let text = String(validating: passphrase, as: UTF8.self) {
      for lineBreak in ["\n", "\r\n"] {
        let body = text.replacingOccurrences(of: "\n", with: lineBreak)
        for mark in ["", "\u{FEFF}"] {
          files += [body, body + lineBreak + lineBreak].map { Array(mark.utf8) + $0.utf8 }
        }
        for saved in [body, body + lineBreak] {
          files.append(
            [0xFF, 0xFE] + saved.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] })
        }
      }
    }
    var seen: Set<[UInt8]> = [[]]
    return ([passphrase] + files.map(withoutLineBreak)).filter { seen.insert($0).inserted }
  }

  /// Runs scrypt with N = 2^`cost`, r = 8 and p = 1. Blocks for a noticeable time.
  public static func key(_ passphrase: [UInt8], salt: [UInt8], cost: UInt8)
    throws(EncryptionError) -> SymmetricKey
  {
    guard !passphrase.isEmpty else {
      throw EncryptionError("the passphrase is blank; write one into the passphrase file")
    }
    do {
      return try KDF.Scrypt.deriveKey(
        from: passphrase, salt: salt, outputByteCount: 32, rounds: 1 << Int(cost), blockSize: 8,
        parallelism: 1)
    } catch {
      throw EncryptionError("scrypt failed (\(error)); free some memory and try again")
    }
  }

  private static func withoutLineBreak(_ content: [UInt8]) -> [UInt8] {
    var bytes = content
    if bytes.last == UInt8(ascii: "\n") { bytes.removeLast() }
    if bytes.last == UInt8(ascii: "\r") { bytes.removeLast() }
    return bytes
  }
}
