import NIOCore
import NIOSSL
import UserText

/// A client's trust anchors and credentials, prepared for many connections.
public final class TLSClientContext: Sendable {
  /// The certificates that a server's chain must lead to.
  public enum Trust: Sendable, Hashable {
    /// The system's CAs.
    case system
    /// Every certificate of a PEM bundle.
    case bundle([UInt8])
    /// Any server is accepted.
    case insecure
  }

  /// Unusable certificates or keys. The message quotes neither.
  public struct Invalid: Error, CustomStringConvertible {
    public let description: String
  }

  private static let signatureAlgorithms: [SignatureAlgorithm] = [
    .rsaPssRsaeSha256, .ecdsaSecp256R1Sha256, .ed25519, .rsaPssRsaeSha384, .rsaPssRsaeSha512,
    .rsaPkcs1Sha256, .rsaPkcs1Sha384, .rsaPkcs1Sha512, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512,
  ]

  /// Nil if any server is accepted.
  let anchors: CertificatePool?
  let context: NIOSSLContext

  /// - Parameters:
  ///   - certificate: The client's chain in PEM, leaf first; empty for none.
  ///   - key: Its private key in PEM.
  ///   - applicationProtocols: The offer for ALPN.
  ///   - shutdownTimeout: The time that the server gets to acknowledge a close.
  public convenience init(
    trust: Trust, certificate: [UInt8] = [], key: [UInt8] = [],
    applicationProtocols: [String] = ["http/1.1"], shutdownTimeout: TimeAmount = .seconds(5)
  ) throws(Invalid) {
    var configuration = Self.configuration
    configuration.applicationProtocols = applicationProtocols
    configuration.shutdownTimeout = shutdownTimeout
    if !certificate.isEmpty {
      let chain = PEMBlocks.certificates(in: UserText.normalized(certificate))
        .map { try? NIOSSLCertificate(bytes: $0, format: .der) }
      guard !chain.isEmpty, !chain.contains(nil) else {
        throw Invalid(description: "the client certificate is not a certificate in PEM format")
      }
      configuration.certificateChain = chain.compactMap { $0.map { .certificate($0) } }
      guard let key = try? NIOSSLPrivateKey(bytes: UserText.normalized(key), format: .pem) else {
        throw Invalid(description: "the client key is not an unencrypted private key in PEM format")
      }
      configuration.privateKey = .privateKey(key)
    }
    try self.init(anchors: Self.anchors(trust), configuration)
  }

  private init(anchors: CertificatePool?, _ configuration: TLSConfiguration) throws(Invalid) {
    self.anchors = anchors
    do { context = try NIOSSLContext(configuration: configuration) } catch {
      throw Invalid(
        description: "the client key does not belong to the client certificate, or is of an "
          + "unsupported type")
    }
  }

  /// Returns the context for a proxy that speaks TLS. As in Go, it has the server's trust anchors.
  func forProxy() throws(Invalid) -> TLSClientContext {
    try TLSClientContext(anchors: anchors, Self.configuration)
  }

  private static var configuration: TLSConfiguration {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.minimumTLSVersion = .tlsv12
    configuration.verifySignatureAlgorithms = signatureAlgorithms
    configuration.curves = [.x25519_MLKEM768, .x25519, .secp256r1, .secp384r1, .secp521r1]
    // `TLSClient` verifies the chain and the name. Without its callback, nothing is trusted.
    configuration.certificateVerification = .noHostnameVerification
    configuration.trustRoots = .certificates([])
    return configuration
  }

  private static func anchors(_ trust: Trust) throws(Invalid) -> CertificatePool? {
    switch trust {
    case .insecure: return nil
    case .system:
      guard CertificatePool.system.isEmpty else { return .system }
      throw Invalid(
        description: "no CA bundle is configured, and this machine has no usable system CA "
          + "certificates; configure a CA bundle, or install the ca-certificates package and restart"
      )
    case .bundle(let pem):
      var pool = CertificatePool()
      pool.add(pem: UserText.normalized(pem))
      guard pool.isEmpty else { return pool }
      throw Invalid(description: "the CA bundle has no valid certificate in PEM format")
    }
  }
}
