import NIOCore

/// Opens the tunnel, and holds back `channelActive` until it is established.
final class ProxyTunnelHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// Nil once the tunnel is established.
  private var handshake: ProxyHandshake?

  init(proxy: ProxyServer, host: String, port: Int) {
    handshake = ProxyHandshake(proxy: proxy, host: host, port: port)
  }

  func channelActive(context: ChannelHandlerContext) {
    if let handshake { send(handshake.greeting, context: context) }
  }

  /// The end of a TLS handshake with the proxy must not pass for that with the server.
  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if handshake == nil { context.fireUserInboundEventTriggered(event) }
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
      context.fireErrorCaught(error)
    }
  }

  private func send(_ bytes: [UInt8], context: ChannelHandlerContext) {
    context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: bytes)), promise: nil)
  }
}
