import ConnectionSupport
import Outbound
import Synchronization

/// A TLS context for one set of credentials. A connection is reused only while the instance that
/// opened it is current, so no request is sent with a superseded client certificate.
final class ClientTLS: Sendable {
  /// The minimum time between checks of the kubeconfig for renewed credentials.
  private static let checkInterval: Duration = .milliseconds(250)

  let client: TLSClient
  private let configuration: KubeConfiguration
  /// The instance for the latest certificate of a credential plugin.
  private let issued: Mutex<ClientTLS?> = Mutex(nil)
  private let http1: Mutex<TLSClient?> = Mutex(nil)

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
      let loaded = try KubeConfiguration.load(paths: source.paths, context: source.context)
      // A stronger certificate must not be used without the impersonation that came with it.
      guard source.ignoresImpersonation || loaded.impersonation == configuration.impersonation
      else {
        throw KubeConfigurationError("the impersonated user has changed; restart to apply it")
      }
      var latest = configuration
      latest.certificateAuthority = loaded.certificateAuthority
      if (loaded.clientCertificate == nil) == (configuration.clientCertificate == nil) {
        (latest.clientCertificate, latest.clientKey) = (loaded.clientCertificate, loaded.clientKey)
      }
      return try previous.replaced(by: latest)
    }
  }

  /// Returns these settings with the client certificate of `credential`, if it has one.
  func presenting(_ credential: IssuedCredential?) throws -> ClientTLS {
    guard let credential, credential.certificate != nil else { return self }
    var latest = configuration
    (latest.clientCertificate, latest.clientKey) = (credential.certificate, credential.key)
    return try issued.withLock { issued in
      let tls = try (issued ?? self).replaced(by: latest)
      issued = tls
      return tls
    }
  }

  /// Returns a client with the same credentials that does not offer HTTP/2.
  func http1Client() throws -> TLSClient {
    try http1.withLock { cached in
      let client = try cached ?? Self.client(of: configuration, protocols: ["http/1.1"])
      cached = client
      return client
    }
  }

  /// Returns this instance if the credentials are the same, which keeps its connections in use.
  private func replaced(by latest: KubeConfiguration) throws -> ClientTLS {
    Self.credentials(of: latest) == Self.credentials(of: configuration)
      ? self : try ClientTLS(latest)
  }

  private static func credentials(of configuration: KubeConfiguration) -> [[UInt8]?] {
    [configuration.certificateAuthority, configuration.clientCertificate, configuration.clientKey]
  }

  private init(_ configuration: KubeConfiguration) throws {
    try configuration.checkCredentials()
    self.configuration = configuration
    client = try Self.client(of: configuration, protocols: ["h2", "http/1.1"])
  }

  private static func client(of configuration: KubeConfiguration, protocols: [String]) throws
    -> TLSClient
  {
    let anchors = configuration.certificateAuthority.map(TLSClientContext.Trust.bundle) ?? .system
    do {
      // A server that is busy streaming does not acknowledge a close, so do not wait for it.
      let context = try TLSClientContext(
        trust: configuration.skipsVerification ? .insecure : anchors,
        certificate: configuration.clientCertificate ?? [], key: configuration.clientKey ?? [],
        applicationProtocols: protocols, shutdownTimeout: .milliseconds(100))
      return TLSClient(context: context, serverName: configuration.tlsServerName)
    } catch {
      throw KubeConfigurationError(
        "the certificates for \(configuration.server) cannot be used: \(error)")
    }
  }
}
