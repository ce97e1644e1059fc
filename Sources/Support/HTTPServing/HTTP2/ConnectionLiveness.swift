import NIOCore
import NIOHTTP2

/// Ends HTTP/2 connections that nobody uses any more, and those whose client is gone without a word.
///
/// One timer of a connection looks now and then at what has happened since. The library's own handler
/// starts and cancels two for each request, and cancelling takes a search through the timers of all
/// connections.
final class ConnectionLiveness: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame
  typealias OutboundOut = HTTP2Frame

  private enum State {
    case open
    /// The client was told to open no more streams. Those that it opens before it knows are served.
    case leaving
    /// The client was told the last stream that is served. It can retry later ones elsewhere.
    case ended
  }

  private static let leavingPing: UInt64 = 1

  private let eventLoop: any EventLoop
  private let look: TimeAmount
  private let looksUntilIdle: Int64
  /// A client that sent nothing is asked after so many looks, and given up after twice as many.
  private static let looksUntilAsked: Int64 = 2

  private var state = State.open
  private var openStreams = 0
  private var lastStream = HTTP2StreamID.rootStream
  private var silentLooks: Int64 = 0
  private var idleLooks: Int64 = 0
  private var timer: RepeatedTask?
  private var onAcknowledgement: (() -> Void)?
  private var context: ChannelHandlerContext?

  /// - Parameters:
  ///   - idleSeconds: for so long a connection may be without a request.
  ///   - pingSeconds: a client that sends nothing for so long is asked, and has as long again to answer.
  init(eventLoop: any EventLoop, idleSeconds: Int64, pingSeconds: Int64) {
    self.eventLoop = eventLoop
    look = .milliseconds(max(1, pingSeconds * 1000 / Self.looksUntilAsked))
    looksUntilIdle = max(1, idleSeconds * 1000 / (look.nanoseconds / 1_000_000))
  }

  func streamBegan(_ id: HTTP2StreamID) {
    openStreams += 1
    idleLooks = 0
    lastStream = max(lastStream, id)
  }

  func streamEnded() { openStreams -= 1 }

  /// Whether new streams must be refused.
  var hasEnded: Bool { state == .ended }

  /// Tells the client to open no more streams (RFC 9113, section 6.8).
  ///
  /// - Parameter acknowledged: Called once the client has read that.
  func leave(acknowledged: (() -> Void)? = nil) {
    guard let context, state != .ended else { return }
    if state == .open { goAway(after: .maxID, context) }
    state = .leaving
    guard let acknowledged else { return }
    onAcknowledgement = acknowledged
    say(.ping(HTTP2PingData(withInteger: Self.leavingPing), ack: false), context)
  }

  func pingAcknowledged(_ data: HTTP2PingData) {
    if data.integer == Self.leavingPing { onAcknowledgement.take()?() }
  }

  /// Tells the client the last stream that is served. The connection is to be closed.
  func end() {
    guard let context, state != .ended else { return }
    state = .ended
    goAway(after: lastStream, context)
  }

  /// Writes GOAWAY past NIOHTTP2. After a GOAWAY of its own on an idle connection, the library
  /// treats the body of a request in flight as a connection error.
  private func goAway(after last: HTTP2StreamID, _ context: ChannelHandlerContext) {
    var frame = ByteBuffer(bytes: [0, 0, 8, 0x07, 0, 0, 0, 0, 0])
    frame.writeInteger(Int32(last))
    frame.writeInteger(UInt32(HTTP2ErrorCode.noError.networkCode))
    let codec = try? context.pipeline.syncOperations.context(handlerType: NIOHTTP2Handler.self)
    (codec ?? context).writeAndFlush(NIOAny(frame), promise: nil)
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    let bound = NIOLoopBound((handler: self, context: context), eventLoop: eventLoop)
    timer = eventLoop.scheduleRepeatedTask(initialDelay: look, delay: look) { _ in
      let (handler, context) = bound.value
      handler.lookAgain(context)
    }
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    self.context = nil
    timer?.cancel()
    timer = nil
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    silentLooks = 0
    context.fireChannelReadComplete()
  }

  private func lookAgain(_ context: ChannelHandlerContext) {
    silentLooks += 1
    idleLooks = openStreams == 0 ? idleLooks + 1 : 0
    switch state {
    case .open where idleLooks >= looksUntilIdle:
      // The client may be beginning a stream just now: it is told before the connection ends.
      leave()
    case .leaving where openStreams == 0, .ended where openStreams == 0:
      end()
      context.close(promise: nil)
    case _ where silentLooks >= 2 * Self.looksUntilAsked: context.close(promise: nil)
    case _ where silentLooks == Self.looksUntilAsked:
      say(.ping(HTTP2PingData(withInteger: 0), ack: false), context)
    default: break
    }
  }

  private func say(_ payload: HTTP2Frame.FramePayload, _ context: ChannelHandlerContext) {
    let frame = HTTP2Frame(streamID: .rootStream, payload: payload)
    context.writeAndFlush(wrapOutboundOut(frame), promise: nil)
  }
}
