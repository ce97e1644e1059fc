import ConnectionSupport
import HTTPRelay
import NIOSSL
import Synchronization

/// How this server speaks TLS with others. Making a context reads all certificates anew, so they
/// are kept until one of their files changes.
final class TLSContexts: Sendable {
  /// Whom to trust, and as whom to come.
  struct Peer: Sendable, Hashable {
    /// PEM; empty: the system's authorities.
    var authorities: [UInt8] = []
    /// A PEM file that takes the place of `authorities`; empty: none.
    var authoritiesPath = ""
    /// False: anybody will do.
    var isVerified = true
    /// Whether the certificate must be for the name or address that was asked for.
    var verifiesName = true
    /// PEM files of the certificate to show; empty: none is shown.
    var certificatePath = ""
    var keyPath = ""
    /// The PEM certificate and key themselves, in place of the files.
    var certificate: [UInt8] = []
    var key: [UInt8] = []
  }

  private static let maximum = 256
  private typealias Entry = (context: Reloading<NIOSSLContext>, anchors: TrustAnchors?)
  private let contexts = Mutex<[Peer: Entry]>([:])

  /// - Throws: where certificates can't be read.
  func context(for peer: Peer) throws -> NIOSSLContext { try entry(for: peer).context.current }

  /// Returns the TLS settings for a server that a user's CA bundle identifies.
  func tls(for peer: Peer, serverName: String?) throws -> Backend.TLS {
    let entry = try entry(for: peer)
    var tls = Backend.TLS(context: entry.context.current, serverName: serverName)
    if let anchors = entry.anchors { tls.verifyChain = { await anchors.trusts($0) } }
    return tls
  }

  private func entry(for peer: Peer) throws -> Entry {
    if let known = contexts.withLock({ $0[peer] }) { return known }
    let paths = [peer.authoritiesPath, peer.certificatePath, peer.keyPath].filter { !$0.isEmpty }
    let context = try Reloading(paths: paths) { try Self.makeContext(for: peer) }
    let usesBundle = peer.isVerified && peer.authoritiesPath.isEmpty && !peer.authorities.isEmpty
    let entry = (context, usesBundle ? TrustAnchors(pem: peer.authorities) : nil)
    contexts.withLock { contexts in
      if contexts.count >= Self.maximum { contexts.removeAll() }
      contexts[peer] = entry
    }
    return entry
  }

  private static func makeContext(for peer: Peer) throws -> NIOSSLContext {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.applicationProtocols = ["http/1.1"]
    if !peer.authoritiesPath.isEmpty {
      configuration.trustRoots = .certificates(
        try PEMFile.certificates(at: peer.authoritiesPath))
    } else if !peer.authorities.isEmpty {
      configuration.trustRoots = .certificates(
        try NIOSSLCertificate.fromPEMBytes(peer.authorities))
    }
    if !peer.isVerified {
      configuration.certificateVerification = .none
    } else if !peer.verifiesName {
      configuration.certificateVerification = .noHostnameVerification
    }
    if !peer.certificatePath.isEmpty {
      configuration.certificateChain = try PEMFile.certificates(at: peer.certificatePath)
        .map { .certificate($0) }
      configuration.privateKey = .privateKey(
        try PEMFile.privateKey(at: peer.keyPath))
    } else if !peer.certificate.isEmpty {
      configuration.certificateChain = try NIOSSLCertificate.fromPEMBytes(peer.certificate)
        .map { .certificate($0) }
      configuration.privateKey = .privateKey(try NIOSSLPrivateKey(bytes: peer.key, format: .pem))
    }
    try SystemTrust.check(configuration)
    return try NIOSSLContext(configuration: configuration)
  }
}
