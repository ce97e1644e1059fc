import ConnectionSupport
import Outbound
import Synchronization
import UserText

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
  private let contexts = Mutex<[Peer: Reloading<TLSClientContext>]>([:])

  /// Returns the TLS settings for a connection to `peer`.
  ///
  /// - Parameter serverName: The name that the certificate must have, if it is not the host's.
  /// - Throws: where certificates can't be read.
  func tls(for peer: Peer, serverName: String? = nil) throws -> TLSClient {
    var tls = TLSClient(context: try context(for: peer).current, serverName: serverName)
    tls.verifiesName = peer.verifiesName
    return tls
  }

  private func context(for peer: Peer) throws -> Reloading<TLSClientContext> {
    if let known = contexts.withLock({ $0[peer] }) { return known }
    let paths = [peer.authoritiesPath, peer.certificatePath, peer.keyPath].filter { !$0.isEmpty }
    let context = try Reloading(paths: paths) { try Self.makeContext(for: peer) }
    contexts.withLock { contexts in
      if contexts.count >= Self.maximum { contexts.removeAll() }
      contexts[peer] = context
    }
    return context
  }

  private static func makeContext(for peer: Peer) throws -> TLSClientContext {
    // An empty file is an error, and must select neither the system's CAs nor no certificate.
    func pem(_ path: String, or bytes: [UInt8]) throws -> [UInt8] {
      path.isEmpty ? bytes : try UserText.normalizedBytes(at: path) + [0x0A]
    }
    let bundle = try pem(peer.authoritiesPath, or: peer.authorities)
    return try TLSClientContext(
      trust: !peer.isVerified ? .insecure : bundle.isEmpty ? .system : .bundle(bundle),
      certificate: pem(peer.certificatePath, or: peer.certificate),
      key: pem(peer.keyPath, or: peer.key))
  }
}
