import Glibc
import NIOCore
import NIOSSL

/// The TLS settings of one connection.
public struct TLSClient: Sendable {
  public var context: TLSClientContext
  /// The name or address that the certificate must have, if it is not the host's.
  public var serverName: String?
  /// False if the CA's signature is enough, whatever the name.
  public var verifiesName: Bool = true
  /// A further check of the server's certificate, in DER. If it throws, the handshake fails before
  /// the client has sent its own certificate.
  public var checkCertificate: (@Sendable ([UInt8]) throws -> Void)?

  public init(context: TLSClientContext, serverName: String? = nil) {
    self.context = context
    self.serverName = serverName
  }

  /// - Parameter reject: Receives the reason before the handshake fails.
  func makeHandler(host: String, reject: @escaping (ConnectionError.Cause) -> Void) throws
    -> NIOSSLClientHandler
  {
    let name = serverName ?? host
    let callback: NIOSSLCustomVerificationCallback = { chain, verdict in
      do {
        try verify(chain, name: name)
        verdict.succeed(.certificateVerified)
      } catch {
        let prefix = error is CertificateError ? "tls: failed to verify certificate: " : ""
        reject(.certificate("\(prefix)\(error)"))
        verdict.succeed(.failed)
      }
    }
    return try NIOSSLClientHandler(
      context: context.context, serverHostname: Self.indication(of: name),
      customVerificationCallback: callback)
  }

  private func verify(_ chain: [NIOSSLCertificate], name: String) throws {
    guard context.anchors != nil || checkCertificate != nil else { return }
    guard let presented = try? chain.map({ try $0.toDERBytes() }), let leaf = presented.first else {
      throw CertificateError.malformed
    }
    if let anchors = context.anchors {
      try ChainVerifier.verify(
        presented, name: verifiesName ? name : nil, anchors: anchors, now: Int64(time(nil)))
    }
    try checkCertificate?(leaf)
  }

  /// Returns the name for SNI, which allows neither an address nor a final dot.
  private static func indication(of name: String) -> String? {
    let name = name.hasSuffix(".") ? String(name.dropLast()) : name
    let isName = !name.contains(":") && !name.contains("\0") && AddressBytes.parse(name) == nil
    return isName && (1...255).contains(name.utf8.count) ? name : nil
  }
}
