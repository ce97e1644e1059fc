import ConnectionSupport
import NIOSSL

/// The TLS settings for one accepted connection: the serving certificate and the client CA.
struct ServingTLS: Sendable {
  let context: NIOSSLContext
  let validity: CertificateValidity
  let verifier: ClientCertificates

  /// Loads the files that `configuration` names, and again whenever they change.
  ///
  /// - Throws: `APIServerError` if a file is unusable.
  static func reloading(_ configuration: APIServerConfiguration) throws -> Reloading<ServingTLS> {
    let paths = [configuration.certificatePath, configuration.keyPath, configuration.clientCAPath]
    let trust = ClientCATrust()
    return try Reloading(paths: paths.filter { !$0.isEmpty }) {
      try ServingTLS(configuration, trust: trust)
    }
  }

  private init(_ configuration: APIServerConfiguration, trust: ClientCATrust) throws {
    do {
      let chain = try PEMFile.certificates(at: configuration.certificatePath)
      let key = try PEMFile.privateKey(at: configuration.keyPath)
      var tls = TLSConfiguration.makeServerConfiguration(
        certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key))
      tls.minimumTLSVersion = .tlsv12
      tls.applicationProtocols = ["h2", "http/1.1"]
      tls.certificateVerification = .optionalVerification
      // `verifier` checks client certificates. The default would load the system's CAs.
      tls.trustRoots = .certificates([])
      context = try NIOSSLContext(configuration: tls)
      validity = CertificateValidity(chain: chain)
    } catch {
      throw APIServerError.configuration(
        "cannot load the serving certificate \(configuration.certificatePath) with the key "
          + "\(configuration.keyPath): \(error)")
    }
    let path = configuration.clientCAPath
    let authority = path.isEmpty ? nil : try APIServer.read(path, "client CA")
    do {
      verifier = try ClientCertificates(authorityPEM: authority, trust: trust)
    } catch {
      throw APIServerError.configuration("cannot parse the client CA \(path): \(error)")
    }
  }

  /// The reason why clients reject the serving certificate now; nil while it is valid.
  var readinessFailure: String? {
    guard !validity.isCurrent else { return nil }
    return "the serving certificate is valid only from "
      + "\(WallClock.timestamp(seconds: validity.notBefore)) to "
      + "\(WallClock.timestamp(seconds: validity.notAfter)); check the clock, and the server's "
      + "log for renewal errors"
  }
}
