import NIOCore
import NIOHTTP1
import NIOHTTP2

/// The streams of one connection of HTTP/2.
///
/// The library would make a channel of each, with a pipeline, futures and a buffer of its own, which
/// costs more than to answer many a request. Here a stream is an object that passes on what comes, and
/// that counts what goes only where an answer is long. The protocol's own rules stay with the library.
final class HTTP2Connection: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame
  typealias OutboundOut = HTTP2Frame

  private let makeRequests: () -> HTTPRequestHandler
  private let liveness: ConnectionLiveness
  private let indexedHeaders: [(name: String, lowercased: String)]
  /// Those that are open, by their numbers, which grow.
  private var streams: ContiguousArray<HTTP2Stream> = []
  private var newest = HTTP2StreamID.rootStream
  /// Those whose head came with what is being read, and not yet their end.
  private var begun: [HTTP2Stream] = []
  /// Which of the streams goes on first when the client takes more.
  private var turn = 0
  /// From so many bytes of long answers on that the client has not taken each stream makes one piece at a time.
  static let waitingBytes = 8 * 1024 * 1024
  var unsentBytes = 0
  /// What the client may send on all of them together.
  private var window = HTTP2Window()
  /// Whether an answer's header was sent: the client knows the names from then on.
  private var hasAnswered = false
  private var isFlushQueued: Bool = false
  private(set) var context: ChannelHandlerContext?
  /// Where encoded frames go.
  private var writes: GatheredWrites?
  var canStamp: Bool { writes != nil }

  /// - Parameter makeRequests: makes what answers the request of a stream.
  init(
    liveness: ConnectionLiveness, indexedHeaders: [String] = [],
    makeRequests: @escaping () -> HTTPRequestHandler
  ) {
    self.indexedHeaders = indexedHeaders.map { ($0, $0.lowercased()) }
    self.liveness = liveness
    self.makeRequests = makeRequests
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    writes = try? context.pipeline.syncOperations.handler(type: GatheredWrites.self)
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    endAll()
    self.context = nil
  }

  func channelInactive(context: ChannelHandlerContext) {
    endAll()
    context.fireChannelInactive()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let frame = unwrapInboundIn(data)
    switch frame.payload {
    case .headers(let block):
      if let stream = stream(frame.streamID) {
        // What follows a body says nothing that anybody here reads.
        return stream.receive(.end(nil))
      }
      // The end of one that was reset, which the client is yet to hear.
      guard frame.streamID > newest else { return }
      newest = frame.streamID
      guard !liveness.hasEnded else {
        write(.rstStream(.refusedStream), on: frame.streamID, promise: nil)
        return flush()
      }
      guard let head = HTTP2Heads.request(block) else {
        write(.rstStream(.protocolError), on: frame.streamID, promise: nil)
        return flush()
      }
      let stream = HTTP2Stream(frame.streamID, makeRequests(), self, context.eventLoop)
      streams.append(stream)
      liveness.streamBegan(frame.streamID)
      stream.begin(head, isWhole: block.endStream)
      if !block.endStream { begun.append(stream) }
    case .data(let part):
      guard let stream = stream(frame.streamID) else { return }
      if case .byteBuffer(let bytes) = part.data, bytes.readableBytes > 0 {
        stream.receive(.body(bytes))
      }
      if part.endStream { stream.receive(.end(nil)) }
    case .ping(let data, ack: true): liveness.pingAcknowledged(data)
    default: break
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    if !begun.isEmpty {
      for stream in begun { stream.readComplete() }
      begun.removeAll(keepingCapacity: true)
    }
    context.fireChannelReadComplete()
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // Several of these come with each request, and to ask for a type by name takes a look at it alone.
    let type = type(of: event)
    if type == NIOHTTP2WindowUpdatedEvent.self {
      if let event = event as? NIOHTTP2WindowUpdatedEvent { windowChanged(event) }
    } else if type == StreamClosedEvent.self {
      if let event = event as? StreamClosedEvent { streamClosed(event.streamID) }
    } else if type != NIOHTTP2StreamCreatedEvent.self {
      context.fireUserInboundEventTriggered(event)
    }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    // By turns: were the oldest always the first, the others would be given up while it takes all. One that
    // goes on may end, and others with it.
    let (streams, first) = (streams, turn)
    for step in streams.indices {
      guard context.channel.isWritable else { break }
      let place = (first + step) % streams.count
      turn = place + 1
      streams[place].writeOn()
    }
    context.fireChannelWritabilityChanged()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    switch error {
    case let error as NIOHTTP2Errors.StreamError:
      // A window may wait to be widened until the client has sent all: that is no harm.
      if !(error.baseError is NIOHTTP2Errors.BadStreamStateTransition) {
        stream(error.streamID)?.close()
      }
    // The client gave up a stream before it heard the answer.
    case is NIOHTTP2Errors.StreamClosed, is NIOHTTP2Errors.NoSuchStream: break
    // Of one stream, which the library has reset. The others may be other people's, behind one proxy.
    case is NIOHTTP2Errors.ContentLengthViolated, is NIOHTTP2Errors.ContentLengthHeadersMismatch,
      is NIOHTTP2Errors.ContentLengthHeaderNegative,
      is NIOHTTP2Errors.ContentLengthHeaderMalformedValue,
      is NIOHTTP2Errors.TrailersWithoutEndStream:
      break
    default: context.close(promise: nil)
    }
  }

  // MARK: Streams

  private func stream(_ id: HTTP2StreamID) -> HTTP2Stream? { place(of: id).map { streams[$0] } }

  private func place(of id: HTTP2StreamID) -> Int? {
    // Mostly the newest one is meant.
    if let last = streams.last, last.id == id { return streams.count - 1 }
    var (low, high) = (0, streams.count)
    while low < high {
      let middle = (low + high) / 2
      if streams[middle].id < id { low = middle + 1 } else { high = middle }
    }
    return low < streams.count && streams[low].id == id ? low : nil
  }

  private func streamClosed(_ id: HTTP2StreamID) {
    guard let place = place(of: id) else { return }
    let stream = streams.remove(at: place)
    liveness.streamEnded()
    stream.end()
  }

  private func endAll() {
    let streams = self.streams
    self.streams = []
    begun = []
    for stream in streams {
      liveness.streamEnded()
      stream.end()
    }
  }

  /// Whether the server works for the client, or sends it something.
  var isAnswering: Bool { streams.contains(where: \.isAnswering) }

  // MARK: Windows

  private func windowChanged(_ event: NIOHTTP2WindowUpdatedEvent) {
    guard let bytes = event.inboundWindowSize else { return }
    if event.streamID != .rootStream {
      stream(event.streamID)?.windowChanged(to: bytes)
      return
    }
    window.changed(to: bytes)
    guard let increment = window.widen() else { return }
    write(.windowUpdate(windowSizeIncrement: increment), on: .rootStream, promise: nil)
    flush()
  }

  // MARK: What streams write

  func headers(_ head: HTTPResponseHead) -> HTTP2Frame.FramePayload {
    let block = HTTP2Heads.answer(head, isFirst: !hasAnswered, indexed: indexedHeaders)
    if head.status.code >= 200 { hasAnswered = true }
    return .headers(.init(headers: block))
  }

  /// - Parameter stamps: what a head is to say besides.
  func write(
    _ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID, promise: EventLoopPromise<Void>?,
    stamps: AnswerStamps? = nil
  ) {
    guard let context else {
      promise?.fail(ChannelError.ioOnClosedChannel)
      return
    }
    // Heads are encoded at once, and nothing comes between.
    if let stamps { writes?.stamps = stamps }
    context.write(wrapOutboundOut(HTTP2Frame(streamID: id, payload: payload)), promise: promise)
    if stamps != nil { writes?.stamps = nil }
  }

  func flush() { context?.flush() }

  func flushLater() {
    guard let loop = context?.eventLoop, !isFlushQueued else { return }
    isFlushQueued = true
    loop.assumeIsolated().execute {
      self.isFlushQueued = false
      self.flush()
    }
  }
}
