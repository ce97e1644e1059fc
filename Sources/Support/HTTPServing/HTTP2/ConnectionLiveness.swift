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
    /// The client was told to begin nothing more here. What it begins before it hears so is refused as not
    /// looked at, so that it asks elsewhere; what it began earlier is answered.
    case leaving
  }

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

  /// Tells the client to begin nothing more here.
  func leave() {
    guard let context, case .open = state else { return }
    state = .leaving
    say(.goAway(lastStreamID: .maxID, errorCode: .noError, opaqueData: nil), context)
  }

  /// Tells the client that nothing which it begins from here on is looked at. The connection is to be closed.
  func end() {
    guard let context else { return }
    say(.goAway(lastStreamID: lastStream, errorCode: .noError, opaqueData: nil), context)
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
    case .leaving where openStreams == 0:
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
