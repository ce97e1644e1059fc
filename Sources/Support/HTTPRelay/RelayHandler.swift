import NIOCore

/// One side of a relayed connection; the other side's handler is on the same event loop.
///
/// A side is read only while the other takes what is written, so at most a buffer's worth waits
/// between them. An end of one direction is passed on after everything before it.
public final class RelayHandler: ChannelDuplexHandler {
  public typealias InboundIn = ByteBuffer
  public typealias InboundOut = ByteBuffer
  public typealias OutboundIn = ByteBuffer
  public typealias OutboundOut = ByteBuffer

  /// How long the other direction may go on after the server has ended its own.
  static let lingerSeconds: Int64 = 2

  private weak var partner: RelayHandler?
  private var context: ChannelHandlerContext?
  private var isReadPending = false
  /// What came before the other side was there: NIO delivers what is left when a peer ends, asked
  /// for or not. Bounded by the socket's receive buffer.
  private var early: [ByteBuffer] = []
  private var isPaired = false
  private var endedEarly = false
  private var closedEarly = false
  private let closesAfterEnd: Bool
  private var whenActive: (() -> Void)?

  /// `closesAfterEnd`: this side is the server, whose end soon closes all.
  public init(closesAfterEnd: Bool, whenActive: (() -> Void)? = nil) {
    self.closesAfterEnd = closesAfterEnd
    self.whenActive = whenActive
  }

  /// What may wait for a slow reader, in each direction.
  public static let waterMark = ChannelOptions.Types.WriteBufferWaterMark(
    low: 64 << 10, high: 256 << 10)

  /// Begins to relay, once both handlers are in their pipelines. Either side may have ended since.
  public func pair(with other: RelayHandler) {
    precondition(!isPaired && !other.isPaired)
    partner = other
    other.partner = self
    for handler in [self, other] {
      handler.isPaired = true
      for buffer in handler.early { handler.partner?.write(buffer) }
      handler.early = []
      handler.partner?.context?.flush()
      if handler.closedEarly {
        handler.partner?.closeAfterWriting()
      } else if handler.endedEarly {
        handler.passOnEnd()
      }
    }
    for handler in [self, other] {
      if let context = handler.context { handler.read(context: context) }
    }
  }

  public func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
  }

  public func handlerRemoved(context: ChannelHandlerContext) {
    self.context = nil
  }

  public func channelActive(context: ChannelHandlerContext) {
    whenActive?()
    whenActive = nil
    context.fireChannelActive()
  }

  public func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let buffer = unwrapInboundIn(data)
    if isPaired { partner?.write(buffer) } else { early.append(buffer) }
  }

  public func channelReadComplete(context: ChannelHandlerContext) { passOn() }

  /// Sends what was read, and asks for more.
  func passOn() {
    partner?.context?.flush()
    if isPaired, let context { read(context: context) }
  }

  public func channelInactive(context: ChannelHandlerContext) {
    if isPaired { partner?.closeAfterWriting() } else { closedEarly = true }
    context.fireChannelInactive()
  }

  public func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard case .inputClosed? = event as? ChannelEvent else {
      context.fireUserInboundEventTriggered(event)
      return
    }
    if isPaired { passOnEnd() } else { endedEarly = true }
  }

  private func passOnEnd() {
    partner?.end()
    guard closesAfterEnd, let context else { return }
    // A dead server's clients are to reconnect now, and not when they next write.
    let partner = partner
    let other = NIOLoopBound(partner, eventLoop: context.eventLoop)
    context.eventLoop.scheduleTask(in: .seconds(Self.lingerSeconds)) {
      other.value?.closeAfterWriting()
    }
  }

  public func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable { partner?.resumeReading() }
    context.fireChannelWritabilityChanged()
  }

  public func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }

  public func read(context: ChannelHandlerContext) {
    guard isPaired else { return }
    if let other = partner?.context, other.channel.isWritable {
      context.read()
    } else {
      isReadPending = true
    }
  }

  private func resumeReading() {
    guard isReadPending, let context else { return }
    isReadPending = false
    context.read()
  }

  private func write(_ buffer: ByteBuffer) {
    context?.write(wrapOutboundOut(buffer), promise: nil)
  }

  /// Ends the output when all that was written has gone.
  private func end() {
    finish(.output)
  }

  private func closeAfterWriting() {
    finish(.all)
  }

  /// Closing drops what is not written yet, so it waits for an empty last write.
  private func finish(_ mode: CloseMode) {
    guard let context else { return }
    let channel = context.channel
    context.writeAndFlush(wrapOutboundOut(ByteBuffer())).whenComplete { _ in
      channel.close(mode: mode, promise: nil)
    }
  }
}
