import NIOCore
import NIOHTTP1
import Outbound

/// Speaks HTTP with a backend: one request, one answer.
final class BackendHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTPClientResponsePart
  typealias OutboundIn = HTTPClientRequestPart
  typealias OutboundOut = HTTPClientRequestPart

  private let request: HTTPRequestHead
  private let body: BackendExchange.Body
  private let deadline: NIODeadline?
  private var keepsConnection: Bool
  private var answer: EventLoopPromise<BackendExchange>?
  private var context: ChannelHandlerContext?
  private var timer: Scheduled<Void>?
  private var hasBegun = false
  /// What came of the answer's body before somebody took it: the rest of one read.
  private var early: [BodyPart] = []
  private var taker: ((BodyPart) -> Void)?
  var isHeld = false
  private var isReadPending = false
  private(set) var isOver = false
  private(set) var hasTimedOut = false
  private var isUpgraded = false

  init(
    _ request: HTTPRequestHead, body: BackendExchange.Body, deadline: NIODeadline?,
    keepsConnection: Bool, answer: EventLoopPromise<BackendExchange>
  ) {
    self.request = request
    self.body = body
    self.deadline = deadline
    self.keepsConnection = keepsConnection
    self.answer = answer
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    if context.channel.isActive { begin(context) }
  }

  func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

  func channelActive(context: ChannelHandlerContext) {
    begin(context)
    context.fireChannelActive()
  }

  // MARK: The request

  private func begin(_ context: ChannelHandlerContext) {
    guard !hasBegun else { return }
    hasBegun = true
    if let deadline {
      let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
      timer = context.eventLoop.scheduleTask(deadline: deadline) {
        handler.value.hasTimedOut = true
        handler.value.fail(BackendError.timeout)
      }
    }
    context.write(wrapOutboundOut(.head(request)), promise: nil)
    switch body {
    case .none: context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    case .bytes(let bytes):
      context.write(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: nil)
      context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    case .incoming(let incoming):
      context.flush()
      incoming.take { [weak self] part in self?.send(part, of: incoming) }
    }
  }

  private var isFramed: Bool {
    request.headers.contains(name: "content-length")
      || request.headers.contains(name: "transfer-encoding")
  }

  private func send(_ part: BodyPart, of incoming: IncomingBody) {
    // An answer may end before the request does.
    guard let context, !isOver else { return }
    switch part {
    case .bytes(let bytes):
      // Without a length the backend would take them for another request.
      guard isFramed else { return }
      context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: nil)
      if !context.channel.isWritable { incoming.hold() }
    case .end: context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    case .broken: context.close(promise: nil)
    }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable, case .incoming(let incoming) = body { incoming.release() }
    context.fireChannelWritabilityChanged()
  }

  // MARK: The answer

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let head):
      isUpgraded = head.status == .switchingProtocols
      keepsConnection = keepsConnection && head.isKeepAlive
      if isUpgraded { timer?.cancel() }
      let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
      answer?.succeed(BackendExchange(head: head, channel: context.channel, handler: handler))
      answer = nil
    case .body(let bytes): deliver(.bytes(bytes))
    case .end:
      // What follows an upgrade is no longer HTTP.
      guard !isUpgraded else { return }
      finish(.end)
    }
  }

  private func deliver(_ part: BodyPart) {
    if let taker { taker(part) } else { early.append(part) }
  }

  private func finish(_ part: BodyPart) {
    guard !isOver else { return }
    isOver = true
    timer?.cancel()
    deliver(part)
    taker = nil
    if case .incoming(let incoming) = body { incoming.discard() }
    if keepsConnection, case .end = part { return resume() }
    context?.close(promise: nil)
  }

  private func fail(_ error: any Error) {
    guard let answer else { return finish(.broken) }
    self.answer = nil
    isOver = true
    timer?.cancel()
    answer.fail(error)
    if case .incoming(let incoming) = body { incoming.discard() }
    context?.close(promise: nil)
  }

  func take(_ taker: @escaping (BodyPart) -> Void) {
    let early = early
    self.early = []
    if !isOver { self.taker = taker }
    for part in early { taker(part) }
    resume()
  }

  func release() {
    isHeld = false
    resume()
  }

  private func resume() {
    guard isReadPending, !isHeld, let context else { return }
    isReadPending = false
    context.read()
  }

  func read(context: ChannelHandlerContext) {
    if answer == nil, !isOver, taker == nil || isHeld {
      isReadPending = true
    } else {
      context.read()
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    fail(error)
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) {
    fail(ConnectionError(.closed))
    context.fireChannelInactive()
  }
}
