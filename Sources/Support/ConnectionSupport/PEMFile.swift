import NIOSSL
import UserText

/// Loads PEM files in any encoding that `UserText` accepts.
public enum PEMFile {
  /// Returns all certificates in the file, in order.
  public static func certificates(at path: String) throws -> [NIOSSLCertificate] {
    try NIOSSLCertificate.fromPEMBytes(UserText.normalizedBytes(at: path))
  }

  public static func privateKey(at path: String) throws -> NIOSSLPrivateKey {
    try NIOSSLPrivateKey(bytes: UserText.normalizedBytes(at: path), format: .pem)
  }
}
