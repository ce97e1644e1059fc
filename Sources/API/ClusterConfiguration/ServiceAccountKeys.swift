import ChildProcesses
import Crypto
import CryptoExtras
import Foundation

/// Where the keys that sign service account tokens are: a file of keys in PEM, oldest first, the last
/// private one of which signs, and the public key of that one.
public struct ServiceAccountKeys: Sendable, Hashable {
  public var path: String
  public var publicPath: String

  init(folder: String) {
    path = folder + "/service-account.key"
    publicPath = folder + "/service-account.pub"
  }

  /// Checks what is there; what is missing is left to `complete`.
  ///
  /// - Throws: `HomeError` where the file can't be read, or the key that signs is damaged.
  func check() throws {
    guard let text = try AtomicFile.read(path) else { return }
    guard chmod(path, 0o600) == 0 else { throw AtomicFile.failure(path, "cannot have its permissions set") }
    try writePublicKey(of: text)
  }

  /// Sees to it that there is a key for RS256, which every client of OpenID Connect knows.
  ///
  /// To make one takes some tenths of a second, so servers do that while they start, and tokens wait for
  /// it. Keys that are there stay: tokens depend on them. Several processes may call it at once.
  public func complete() throws {
    let lock = try FileLock.wait(path: path + ".lock")
    defer { withExtendedLifetime(lock) {} }
    var text = try AtomicFile.read(path) ?? ""
    let hasOne = Self.privateKeys(in: text).contains {
      (try? _RSA.Signing.PrivateKey(pemRepresentation: $0)) != nil
    }
    guard !hasOne else { return }
    if !text.isEmpty, !text.hasSuffix("\n") { text += "\n" }
    text += try _RSA.Signing.PrivateKey(keySize: .bits2048).pemRepresentation
    try AtomicFile.write(text, to: path, mode: 0o600)
    try writePublicKey(of: text)
  }

  private func writePublicKey(of text: String) throws {
    guard let publicKey = Self.privateKeys(in: text).last.flatMap(Self.publicKey) else {
      throw HomeError(
        path: path,
        message: "is corrupt; restore it, or delete it to invalidate all service account tokens")
    }
    if try AtomicFile.read(publicPath, lossy: true) != publicKey {
      try AtomicFile.write(publicKey, to: publicPath, mode: 0o644)
    }
  }

  /// Returns whether `text` has a key that can sign.
  static func isValid(_ text: String) -> Bool {
    privateKeys(in: text).last.flatMap(publicKey) != nil
  }

  private static func privateKeys(in text: String) -> [String] {
    let begin = "-----BEGIN "
    return text.components(separatedBy: begin).dropFirst().filter {
      !$0.hasPrefix("PUBLIC KEY")
    }.map { begin + $0 }
  }

  private static func publicKey(of key: String) -> String? {
    let pem =
      (try? P256.Signing.PrivateKey(pemRepresentation: key))?.publicKey.pemRepresentation
      ?? (try? _RSA.Signing.PrivateKey(pemRepresentation: key))?.publicKey.pemRepresentation
    return pem.map { $0 + "\n" }
  }
}
