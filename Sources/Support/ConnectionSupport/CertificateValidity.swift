import Glibc
import NIOSSL

/// The validity period of a certificate, in seconds since 1970. Both ends are inclusive (RFC 5280).
public struct CertificateValidity: Sendable, Hashable {
  public var notBefore: Int64
  public var notAfter: Int64

  public init(notBefore: Int64, notAfter: Int64) {
    self.notBefore = notBefore
    self.notAfter = notAfter
  }

  /// Creates the period in which every certificate of `chain` is valid.
  public init(chain: [NIOSSLCertificate]) {
    notBefore = chain.map { Int64($0.notValidBefore) }.max() ?? .max
    notAfter = chain.map { Int64($0.notValidAfter) }.min() ?? .min
  }

  public func contains(_ seconds: Int64) -> Bool {
    notBefore <= seconds && seconds <= notAfter
  }

  /// Whether the period contains the current wall-clock time.
  public var isCurrent: Bool { contains(Int64(time(nil))) }
}
