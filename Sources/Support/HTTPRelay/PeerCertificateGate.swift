import NIOCore
import NIOSSL
import NIOTLS

/// Holds back `channelActive` until the TLS peer's certificate has passed a check.
///
/// The handlers behind it write nothing before that event. Closing the channel after they have
/// written would be too late, because the TLS handler flushes pending writes when it closes.
final class PeerCertificateGate: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer

  private let check: ([UInt8]) throws -> Void

  /// - Parameter check: Takes the certificate in DER and throws to reject it.
  init(_ check: @escaping ([UInt8]) throws -> Void) { self.check = check }

  func channelActive(context: ChannelHandlerContext) {}

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case .handshakeCompleted = event as? TLSUserEvent {
      do {
        let tls = try context.pipeline.syncOperations.handler(type: NIOSSLClientHandler.self)
        guard let certificate = tls.peerCertificate else {
          throw NIOSSLError.noCertificateToValidate
        }
        try check(certificate.toDERBytes())
      } catch {
        return context.fireErrorCaught(error)
      }
      context.fireChannelActive()
    }
    context.fireUserInboundEventTriggered(event)
  }
}
