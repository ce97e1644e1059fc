import NIOCore

/// Opens the tunnel, and holds back `channelActive` until it is established.
final class ProxyTunnelHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// Nil once the tunnel is established.
  private var handshake: ProxyHandshake?
  private let ready: EventLoopPromise<Void>

  /// - Parameter ready: Fails if the proxy does not open the tunnel.
  init(_ handshake: ProxyHandshake, ready: EventLoopPromise<Void>) {
    self.handshake = handshake
    self.ready = ready
  }

  func channelActive(context: ChannelHandlerContext) {
    if let handshake { send(handshake.greeting, context: context) }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    do {
      switch try handshake?.receive(unwrapInboundIn(data).readableBytesView) {
      case nil: context.fireChannelRead(data)
      case .wait: break
      case .send(let bytes): send(bytes, context: context)
      case .established:
        handshake = nil
        context.fireChannelActive()
      }
    } catch {
      ready.fail(error)
      context.close(promise: nil)
    }
  }

  private func send(_ bytes: [UInt8], context: ChannelHandlerContext) {
    context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: bytes)), promise: nil)
  }
}
