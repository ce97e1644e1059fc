import ConnectionSupport
import NIOSSL

/// A TLS context for one set of credentials. A connection is reused only while the instance that
/// opened it is current, so no request is sent with a superseded client certificate.
final class ClientTLS: Sendable {
  /// The minimum time between checks of the kubeconfig for renewed credentials.
  private static let checkInterval: Duration = .milliseconds(250)

  let context: NIOSSLContext
  private let credentials: [[UInt8]?]

  /// Returns the credentials of `configuration`, following its kubeconfig file if it has one.
  ///
  /// - Throws: `KubeConfigurationError` if the credentials are unusable.
  static func reloading(_ configuration: KubeConfiguration) throws -> Reloading<ClientTLS> {
    let source = configuration.source
    return Reloading(
      initial: try ClientTLS(configuration), paths: source?.files ?? [],
      checkInterval: checkInterval
    ) { previous in
      guard let source else { return previous }
      var latest = try KubeConfiguration.load(path: source.path, context: source.context)
      latest.skipsVerification = configuration.skipsVerification
      return credentials(of: latest) == previous.credentials ? previous : try ClientTLS(latest)
    }
  }

  private static func credentials(of configuration: KubeConfiguration) -> [[UInt8]?] {
    [configuration.certificateAuthority, configuration.clientCertificate, configuration.clientKey]
  }

  private init(_ configuration: KubeConfiguration) throws {
    credentials = Self.credentials(of: configuration)
    var settings = TLSConfiguration.makeClientConfiguration()
    settings.applicationProtocols = ["http/1.1"]
    settings.minimumTLSVersion = .tlsv12
    // A server that is busy streaming does not acknowledge a close, so do not wait for it.
    settings.shutdownTimeout = .milliseconds(100)
    do {
      if let authority = configuration.certificateAuthority {
        settings.trustRoots = .certificates(try NIOSSLCertificate.fromPEMBytes(authority))
      }
      if let certificate = configuration.clientCertificate {
        settings.certificateChain = try NIOSSLCertificate.fromPEMBytes(certificate)
          .map { .certificate($0) }
      }
      if let key = configuration.clientKey {
        settings.privateKey = .privateKey(try NIOSSLPrivateKey(bytes: key, format: .pem))
      }
      if configuration.skipsVerification { settings.certificateVerification = .none }
      try SystemTrust.check(settings)
      context = try NIOSSLContext(configuration: settings)
    } catch {
      throw KubeConfigurationError(
        "the certificates for \(configuration.server) cannot be used: \(error)")
    }
  }
}
