import NIOCore
import NIOSSL
import NIOTLS

/// Reports the end of a connection's handshakes, and turns the errors of the socket, the proxy and
/// TLS into `ConnectionError` for the handlers behind it.
final class HandshakeObserver: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  /// Receives the protocol that ALPN selected, or the failure.
  typealias Completion = (ChannelHandlerContext, Result<String?, ConnectionError>) -> Void

  private let usesTLS: Bool
  private let proxy: String?
  /// Nil once it has been called.
  private var completion: Completion?
  private var timer: Scheduled<Void>?
  private var context: ChannelHandlerContext?
  /// The reason that verification gave for the TLS error that follows.
  var rejection: ConnectionError.Cause?

  init(usesTLS: Bool, proxy: String?, completion: @escaping Completion) {
    self.usesTLS = usesTLS
    self.proxy = proxy
    self.completion = completion
  }

  func limit(to timeout: TimeAmount) {
    guard completion != nil, usesTLS || proxy != nil else { return }
    timer = context?.eventLoop.assumeIsolated().scheduleTask(in: timeout) {
      self.fail(ConnectionError(.handshakeTimeout))
    }
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    timer.take()?.cancel()
    (self.context, completion) = (nil, nil)
  }

  func channelActive(context: ChannelHandlerContext) {
    // Of several addresses that connect at once, all but one are closed before this event.
    if !usesTLS, context.channel.isActive { complete(.success(nil)) }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard case .handshakeCompleted(let negotiated) = event as? TLSUserEvent else {
      return context.fireUserInboundEventTriggered(event)
    }
    complete(.success(negotiated))
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    guard completion == nil else {
      return fail(rejection.map { ConnectionError($0) } ?? ConnectionError(error))
    }
    // Many servers close without close_notify. The protocol above reports a truncated message.
    if case NIOSSLError.uncleanShutdown = error { return }
    context.fireErrorCaught(ConnectionError(error))
  }

  func channelInactive(context: ChannelHandlerContext) {
    fail(ConnectionError(.closed))
    context.fireChannelInactive()
  }

  private func fail(_ error: ConnectionError) {
    guard completion != nil else { return }
    var error = error
    error.proxy = proxy
    complete(.failure(error))
    context?.close(promise: nil)
  }

  private func complete(_ result: Result<String?, ConnectionError>) {
    timer.take()?.cancel()
    if let context { completion.take()?(context, result) }
  }
}
