import NIOSSL

/// The system's CA certificates, which a minimal installation lacks.
public enum SystemTrust {
  public struct Unavailable: Error, CustomStringConvertible {
    public let description: String =
      "no CA bundle is configured, and this machine has no usable system CA certificates; "
      + "configure a CA bundle, or install the ca-certificates package and restart"
  }

  /// NIOSSL looks for the certificates once per process.
  private static let isAvailable: Bool =
    (try? NIOSSLContext(configuration: .makeClientConfiguration())) != nil

  /// Checks that `configuration` does not depend on system CA certificates that are missing.
  public static func check(_ configuration: TLSConfiguration) throws(Unavailable) {
    guard configuration.certificateVerification != .none,
      configuration.trustRoots ?? .default == .default, !isAvailable
    else { return }
    throw Unavailable()
  }
}
