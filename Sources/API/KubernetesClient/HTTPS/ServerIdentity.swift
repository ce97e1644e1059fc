import NIOCore
import NIOSSL
import NIOTLS

/// The host name or IP address that a server's certificate must name (RFC 9525).
///
/// NIOSSL's own check also accepts a certificate for the address of the socket's peer. That is the
/// wrong address behind a proxy, and it would make `tls-server-name` optional.
struct ServerIdentity: Sendable {
  struct Mismatch: Error, CustomStringConvertible {
    let description: String
  }

  let name: String

  /// Returns the 4 or 16 bytes of an IP address; nil for a host name.
  static func addressBytes(of host: String) -> [UInt8]? {
    switch try? SocketAddress(ipAddress: host, port: 0) {
    case .v4(let socket): withUnsafeBytes(of: socket.address.sin_addr) { Array($0) }
    case .v6(let socket): withUnsafeBytes(of: socket.address.sin6_addr) { Array($0) }
    default: nil
    }
  }

  func matches(_ certificate: NIOSSLCertificate) -> Bool {
    let address = Self.addressBytes(of: name)
    return certificate._subjectAlternativeNames().contains { entry in
      guard entry.nameType == (address == nil ? .dnsName : .ipAddress) else { return false }
      return address.map { $0.elementsEqual(entry.contents) }
        ?? matches(pattern: String(decoding: entry.contents, as: UTF8.self))
    }
  }

  /// Compares DNS names. A wildcard stands for exactly the first label.
  func matches(pattern: String) -> Bool {
    let (wanted, offered) = (Self.labels(of: name), Self.labels(of: pattern))
    return wanted == offered
      || (offered.count > 1 && offered[0] == Array("*".utf8)
        && offered.dropFirst() == wanted.dropFirst())
  }

  private static func labels(of name: String) -> [[UInt8]] {
    var bytes = name.utf8.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
    if bytes.last == UInt8(ascii: ".") { bytes.removeLast() }
    return bytes.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
      .map(Array.init)
  }
}

/// Withholds the end of the TLS handshake, and so every request, from a server with another name.
final class ServerIdentityHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private let identity: ServerIdentity
  private let ready: EventLoopPromise<Void>

  /// - Parameter ready: Fails if the certificate does not match.
  init(_ identity: ServerIdentity, ready: EventLoopPromise<Void>) {
    self.identity = identity
    self.ready = ready
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case TLSUserEvent.handshakeCompleted = event {
      let tls = try? context.pipeline.syncOperations.handler(type: NIOSSLClientHandler.self)
      guard let certificate = tls?.peerCertificate, identity.matches(certificate) else {
        ready.fail(
          ServerIdentity.Mismatch(
            description: "its certificate is not valid for \(identity.name); check server and "
              + "tls-server-name in the kubeconfig"))
        return context.close(promise: nil)
      }
    }
    context.fireUserInboundEventTriggered(event)
  }
}
