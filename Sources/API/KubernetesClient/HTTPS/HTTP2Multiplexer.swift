import NIOCore
import NIOHPACK
import NIOHTTP2

/// Runs the exchanges of one HTTP/2 connection, each on its own stream.
///
/// A stream is a table entry instead of a child channel, and the connection has one timer for all
/// of them, so that a process can hold thousands of connections. Confined to its event loop.
///
/// Any write can deliver pending events to this handler, so a stream leaves the table first.
final class HTTP2Multiplexer: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame
  typealias OutboundOut = HTTP2Frame

  private final class Stream {
    let reader: ResponseReader
    var window: ReceiveWindow
    /// False while the library holds the request back because the socket's buffer is full.
    var isOpened: Bool = false
    var hasUnflushedData: Bool = false

    init(_ exchange: HTTPExchange, windowBytes: Int) {
      reader = ResponseReader(exchange)
      window = ReceiveWindow(bytes: windowBytes)
    }
  }

  /// The window of a new connection (RFC 9113, section 6.9.2).
  private static let initialWindowBytes: Int = 65_535
  private static let settingsTimeout: TimeAmount = .seconds(10)
  /// client-go's wait for the acknowledgement of a PING.
  private static let longestPingWait: TimeAmount = .seconds(15)
  /// Timers are never cancelled, which would search the timers of all connections on the loop.
  /// This bounds how long one keeps a closed connection's handler alive.
  private static let longestTimer: TimeAmount = .seconds(30)
  /// A server that talks, but lets more rounds of requests expire in a row, is given up.
  private static let maximumExpiries: Int = 2

  let capacity: HTTP2Connection.Capacity = HTTP2Connection.Capacity()
  private let windowBytes: Int
  private var window: ReceiveWindow
  private var context: ChannelHandlerContext?
  /// Succeeds with the server's first SETTINGS; nil afterwards.
  private var ready: EventLoopPromise<Void>?
  private var streams: [HTTP2StreamID: Stream] = [:]
  private var nextStreamID: Int = 1
  private var unflushed: [HTTP2StreamID] = []
  /// Streams whose response ended in this read, and whose request body may be incomplete.
  private var halfClosed: [HTTP2StreamID] = []
  private var lastRead: NIODeadline = .now()
  /// When the PING was sent that nothing has followed yet.
  private var pingTime: NIODeadline?
  private let continuations: HeaderContinuations = HeaderContinuations()
  private var nextCheck: NIODeadline = .distantFuture
  /// The checks that have found expired requests since the last complete response.
  private var expiries: Int = 0

  init(ready: EventLoopPromise<Void>, windowBytes: Int = ReceiveWindow.defaultBytes) {
    self.ready = ready
    self.windowBytes = windowBytes
    window = ReceiveWindow(bytes: windowBytes)
  }

  /// Returns the handlers that must precede this one.
  func makeCodec() -> [any ChannelHandler] {
    var connection = NIOHTTP2Handler.ConnectionConfiguration()
    connection.initialSettings = [
      HTTP2Setting(parameter: .enablePush, value: 0),
      HTTP2Setting(parameter: .initialWindowSize, value: windowBytes),
      HTTP2Setting(parameter: .maxHeaderListSize, value: 1 << 20),
    ]
    // `OutgoingRequest` validates requests.
    connection.headerBlockValidation = .disabled
    // Data that is in flight for a cancelled watch must not fail the connection.
    connection.maximumRecentlyResetStreams = 256
    // The library's defaults protect servers from their clients, and busy servers exceed them.
    connection.maximumSequentialEmptyDataFrames = .max
    connection.controlFrameRateLimit.windowLength = .milliseconds(100)
    var stream = NIOHTTP2Handler.StreamConfiguration()
    stream.streamResetFrameRateLimit.windowLength = .milliseconds(100)
    let codec = NIOHTTP2Handler(
      mode: .client, connectionConfiguration: connection, streamConfiguration: stream)
    return [continuations, codec]
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    send(.windowUpdate(windowSizeIncrement: windowBytes - Self.initialWindowBytes), on: .rootStream)
    scheduleCheck(at: lastRead + Self.settingsTimeout)
  }

  func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

  // MARK: Requests

  /// Sends the request. Fails its promise with `neverSent` if the connection takes no more.
  func start(_ exchange: HTTPExchange) {
    if nextStreamID > Int32.max { drain(endingWatches: true) }
    guard let context, context.channel.isActive, !capacity.isDraining else {
      return exchange.promise.fail(HTTPFailure.neverSent("the connection was closed"))
    }
    do { try exchange.request.validate() } catch { return exchange.promise.fail(error) }
    let id = HTTP2StreamID(nextStreamID)
    let headers = continuations.split(HTTP2Headers.request(exchange.request.head), of: id)
    nextStreamID += 2
    let stream = Stream(exchange, windowBytes: windowBytes)
    streams[id] = stream
    scheduleCheck(at: stream.reader.deadline)
    if let timeout = exchange.request.pingTimeout { scheduleCheck(at: pingDeadline(timeout)) }
    let body = exchange.request.body ?? []
    write(.headers(.init(headers: headers, endStream: body.isEmpty)), on: id)
    if !body.isEmpty {
      let buffer = context.channel.allocator.buffer(bytes: body)
      write(.data(.init(data: .byteBuffer(buffer), endStream: true)), on: id)
    }
    context.flush()
  }

  func cancel(_ response: EventLoopFuture<HTTPAnswer>) {
    let id = streams.first { $0.value.reader.exchange.promise.futureResult === response }?.key
    if let id { reset(id)?.fail(CancellationError()) }
    closeIfDrained()
  }

  /// See `HTTP2Connection.drain`.
  func drain(endingWatches: Bool) {
    capacity.drain()
    for (id, stream) in streams where endingWatches && stream.reader.request.isWatch {
      guard let reader = reset(id) else { continue }
      if reader.hasHead {
        reader.finish()
      } else {
        reader.fail(HTTPFailure.neverSent("the connection was replaced"))
      }
    }
    closeIfDrained()
  }

  /// Removes a stream and tells the server; the caller completes the returned reader.
  private func reset(_ id: HTTP2StreamID) -> ResponseReader? {
    guard let stream = streams.removeValue(forKey: id) else { return nil }
    send(.rstStream(.cancel), on: id)
    return stream.reader
  }

  private func closeIfDrained() {
    if streams.isEmpty, capacity.isDraining { context?.close(promise: nil) }
  }

  private func write(_ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID) {
    context?.write(wrapOutboundOut(HTTP2Frame(streamID: id, payload: payload)), promise: nil)
  }

  private func send(_ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID) {
    write(payload, on: id)
    context?.flush()
  }

  // MARK: Responses

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let frame = unwrapInboundIn(data)
    let id = frame.streamID
    switch frame.payload {
    case .headers(let block):
      guard let stream = streams[id] else { return }
      if let head = HTTP2Headers.response(block.headers) { stream.reader.receive(head: head) }
      didRead(stream, id: id, isEnd: block.endStream)
    case .data(let part):
      guard let stream = streams[id], case .byteBuffer(let chunk) = part.data else { return }
      do {
        if chunk.readableBytes > 0 { try stream.reader.receive(body: chunk) }
        didRead(stream, id: id, isEnd: part.endStream)
      } catch {
        reset(id)?.fail(error)
      }
    case .rstStream(let code):
      abort(
        id,
        code == .refusedStream
          ? .neverSent("it refused the stream") : .lost("the server reset the stream: \(code)"))
    case .goAway(let lastStreamID, _, _): receiveGoAway(lastStreamID: lastStreamID)
    case .settings(.settings(let settings)):
      let limit = settings.last { $0.parameter == .maxConcurrentStreams }?.value
      // The library assumes 100 until the server names a limit.
      if let limit = limit ?? (ready == nil ? nil : 100) { capacity.setLimit(limit) }
      ready.take()?.succeed(())
    default: break
    }
  }

  private func didRead(_ stream: Stream, id: HTTP2StreamID, isEnd: Bool) {
    if isEnd {
      (streams[id], expiries) = (nil, 0)
      if stream.reader.request.body != nil { halfClosed.append(id) }
      stream.reader.finish()
    } else if !stream.hasUnflushedData {
      stream.hasUnflushedData = true
      unflushed.append(id)
    }
  }

  /// Fails a stream that the server has ended, after delivering the data that preceded the end.
  private func abort(_ id: HTTP2StreamID, _ failure: HTTPFailure) {
    guard let reader = streams.removeValue(forKey: id)?.reader else { return }
    try? reader.flush()
    reader.fail(failure)
  }

  /// The server has not processed the streams above `lastStreamID` (RFC 9113, section 6.8).
  private func receiveGoAway(lastStreamID: HTTP2StreamID) {
    capacity.drain()
    let failure = HTTPFailure.neverSent("it is closing the connection")
    for id in streams.keys where id > lastStreamID && streams[id]?.isOpened == true {
      abort(id, failure)
    }
    for (id, stream) in streams where !stream.isOpened { reset(id)?.fail(failure) }
    drain(endingWatches: true)
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    lastRead = .now()
    pingTime = nil
    while let id = unflushed.popLast() {
      guard let stream = streams[id] else { continue }
      stream.hasUnflushedData = false
      stream.reader.lastRead = lastRead
      do { try stream.reader.flush() } catch { reset(id)?.fail(error) }
    }
    // The server responded before it had the whole body, and may never take the rest.
    while let id = halfClosed.popLast() { send(.rstStream(.cancel), on: id) }
    closeIfDrained()
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // Several events come with each request, and comparing types is cheaper than a failed cast.
    let type = type(of: event)
    if type == NIOHTTP2WindowUpdatedEvent.self, let event = event as? NIOHTTP2WindowUpdatedEvent {
      guard let left = event.inboundWindowSize else { return }
      let id = event.streamID
      let increment =
        id == .rootStream ? window.update(left: left) : streams[id]?.window.update(left: left)
      if let increment { send(.windowUpdate(windowSizeIncrement: increment), on: id) }
    } else if type == StreamClosedEvent.self, let event = event as? StreamClosedEvent {
      halfClosed.removeAll { $0 == event.streamID }
      abort(event.streamID, .lost("the server violated HTTP/2 on the stream"))
    } else if let event = event as? NIOHTTP2StreamCreatedEvent {
      streams[event.streamID]?.isOpened = true
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    close(.lost("\(error)"))
  }

  func channelInactive(context: ChannelHandlerContext) {
    close(.lost("the server closed it"))
    context.fireChannelInactive()
  }

  private func close(_ failure: HTTPFailure) {
    capacity.drain()
    ready.take()?.fail(failure)
    for id in streams.keys { abort(id, failure) }
    context?.close(promise: nil)
  }

  // MARK: Timeouts

  private func scheduleCheck(at deadline: NIODeadline) {
    guard deadline < nextCheck, let loop = context?.eventLoop else { return }
    let time = min(deadline, .now() + Self.longestTimer)
    nextCheck = time
    let bound = NIOLoopBound(self, eventLoop: loop)
    loop.scheduleTask(deadline: time) {
      if bound.value.nextCheck == time { bound.value.check() }
    }
  }

  /// The time to send a PING or, with one outstanding, to give the connection up.
  private func pingDeadline(_ timeout: TimeAmount) -> NIODeadline {
    let wait = min(.nanoseconds(timeout.nanoseconds / 2), Self.longestPingWait)
    return pingTime.map { $0 + wait } ?? lastRead + timeout - wait
  }

  private func check() {
    nextCheck = .distantFuture
    guard ready == nil else { return close(.silent(seconds: Self.settingsTimeout.wholeSeconds)) }
    let now = NIODeadline.now()
    if let timeout = streams.values.compactMap(\.reader.request.pingTimeout).min() {
      if now >= pingDeadline(timeout) {
        guard pingTime == nil else { return close(.silent(seconds: timeout.wholeSeconds)) }
        pingTime = now
        send(.ping(HTTP2PingData(), ack: false), on: .rootStream)
      }
      scheduleCheck(at: pingDeadline(timeout))
    }
    var hasExpired = false
    for (id, stream) in streams {
      guard let failure = stream.reader.expiry(at: now) else { continue }
      // A server that has sent other frames in the second half of the wait is only slow. Another
      // connection would cost it a handshake and every watch.
      let isSlow = (now - lastRead) * 2 < now - stream.reader.lastRead
      // Before the caller resumes, so that its retry takes another connection.
      if !isSlow || expiries >= Self.maximumExpiries { capacity.drain() }
      hasExpired = true
      reset(id)?.fail(failure)
    }
    if hasExpired {
      expiries += 1
      if capacity.isDraining { drain(endingWatches: true) }
    }
    if let next = streams.values.map(\.reader.deadline).min() { scheduleCheck(at: next) }
  }
}
