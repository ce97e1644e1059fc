import ChildProcesses
import Crypto
import Foundation
import UserText

/// Sixteen hexadecimal digits derived from a key by SHA-256, so an ID also verifies its key.
public typealias KeyID = String

/// A set of AES-256 keys, and its text form: one `ID BASE64` line per key.
public struct Keyring: Sendable, Equatable {
  /// Name of the key file in a server's data directory.
  public static let fileName: String = "secret-keys"
  static let idLength: Int = 16
  private static let keyBytes: Int = 32
  private static let maximumFileBytes: Int = 1 << 20

  private var keys: [KeyID: SymmetricKey] = [:]

  public init() {}

  /// Skips lines whose key does not match its ID: corruption of one key costs no other key.
  public init(text: String) {
    for line in text.split(whereSeparator: \.isNewline) {
      let words = line.split(separator: " ")
      guard words.count == 2, let bytes = Data(base64Encoded: String(words[1])),
        bytes.count == Self.keyBytes
      else { continue }
      let key = SymmetricKey(data: bytes)
      if Self.id(of: key) == words[0] { keys[String(words[0])] = key }
    }
  }

  /// Reads a key file. A file that does not exist is an empty keyring.
  public init(file: String) throws(EncryptionError) {
    guard access(file, F_OK) == 0 || errno != ENOENT else {
      self.init()
      return
    }
    do {
      let handle = try FileHandle(forReadingFrom: URL(fileURLWithPath: file))
      defer { try? handle.close() }
      let data = try handle.read(upToCount: Self.maximumFileBytes) ?? Data()
      self.init(text: UserText.decodeExactly(Array(data)) ?? String(decoding: data, as: UTF8.self))
    } catch {
      throw EncryptionError(
        "cannot read the key file \(file): \(error.localizedDescription) Check its permissions.")
    }
  }

  /// Returns the path of the key file in a server's data directory.
  public static func file(in dataDirectory: String) -> String { "\(dataDirectory)/\(fileName)" }

  public var ids: Set<KeyID> { Set(keys.keys) }

  public var text: String {
    keys.sorted { $0.key < $1.key }.map { id, key in
      "\(id) \(key.withUnsafeBytes { Data($0).base64EncodedString() })\n"
    }.joined()
  }

  subscript(id: KeyID) -> SymmetricKey? { keys[id] }

  /// Adds a random key and returns its ID.
  public mutating func generate() -> KeyID {
    let key = SymmetricKey(size: .bits256)
    let id = Self.id(of: key)
    keys[id] = key
    return id
  }

  public func union(_ other: Keyring) -> Keyring {
    var result = self
    result.keys.merge(other.keys) { own, _ in own }
    return result
  }

  public func filter(_ isIncluded: (KeyID) -> Bool) -> Keyring {
    var result = self
    result.keys = keys.filter { isIncluded($0.key) }
    return result
  }

  /// Replaces `file` atomically and durably, with mode 0600.
  public func write(to file: String) throws(EncryptionError) {
    do { try AtomicFile.write(text, to: file, mode: 0o600) } catch {
      throw EncryptionError("\(error)")
    }
  }

  private static func id(of key: SymmetricKey) -> KeyID {
    let digest = key.withUnsafeBytes { SHA256.hash(data: Array("taffrail key id".utf8) + $0) }
    return digest.prefix(idLength / 2).map { String(format: "%02x", $0) }.joined()
  }
}
