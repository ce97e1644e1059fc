import HTTPRelay
import NIOCore
import NIOHTTP1
import NIOHTTP2

/// One stream of HTTP/2: a request and its answer.
final class HTTP2Stream {
  /// So many bytes of a long answer may wait for the client until no more are made, and so few must be
  /// left until more are.
  private static let waitingBytes = (most: 256 * 1024, least: 128 * 1024)

  let id: HTTP2StreamID
  let eventLoop: any EventLoop
  private let requests: HTTPRequestHandler
  private let connection: HTTP2Connection
  private var isOpen = true

  /// What came while the request's body is held.
  private var held: [HTTPServerRequestPart] = []
  private var window = HTTP2Window()
  private var isReceived = false
  /// Whether the client has the whole answer, though it has not sent the whole request.
  private var isAnsweredEarly = false

  /// The last part of the answer so far. A frame that only says that the answer has ended would cost as
  /// much as a small answer, so each part waits for the next: the last one says so itself.
  private var last: (payload: HTTP2Frame.FramePayload, promise: EventLoopPromise<Void>?)?
  /// Whether the head is to be stamped on its way.
  private var isHeadStamped = false
  /// Those that were counted and are not sent yet.
  private var unsentBytes = 0
  /// Whether no more are made for now.
  private var isFull = false

  init(
    _ id: HTTP2StreamID, _ requests: HTTPRequestHandler, _ connection: HTTP2Connection,
    _ eventLoop: any EventLoop
  ) {
    self.id = id
    self.requests = requests
    self.connection = connection
    self.eventLoop = eventLoop
  }

  var isAnswering: Bool { requests.isAnswering || unsentBytes > 0 }

  // MARK: The request

  func begin(_ head: HTTPRequestHead, isWhole: Bool) {
    requests.begin(on: self)
    receive(.head(head))
    if isWhole { receive(.end(nil)) }
  }

  func receive(_ part: HTTPServerRequestPart) {
    if case .end = part { isReceived = true }
    guard held.isEmpty, !requests.isHeld else { return hold(part) }
    requests.receive(part)
  }

  private func hold(_ part: HTTPServerRequestPart) {
    // Many small pieces must not take more room than their bytes.
    if case .body(var bytes) = part, case .body(var before)? = held.last {
      held.removeLast()
      before.writeBuffer(&bytes)
      held.append(.body(before))
    } else {
      held.append(part)
    }
  }

  func readComplete() {
    requests.readComplete()
    // The client may have filled up frames until it was allowed nothing more: then nothing more comes of itself.
    if window.left == 0 { widen() }
  }

  func windowChanged(to bytes: Int) {
    window.changed(to: bytes)
    if isAnsweredEarly { endEarly() } else { widen() }
  }

  private func widen() {
    guard !isReceived, held.isEmpty, !requests.isHeld, isOpen else { return }
    // A body that is read whole gets its window at once. More is only said where a client fills up its frames.
    let increment =
      if let bytes = requests.bytesToCome {
        window.widen(to: bytes + HTTP2Window.paddingBytes, whenLeft: bytes - 1)
      } else {
        window.widen()
      }
    guard let increment else { return }
    connection.write(.windowUpdate(windowSizeIncrement: increment), on: id, promise: nil)
    connection.flush()
  }

  /// Tells the client to send no more, once it has sent what it may: what comes after that would break the
  /// protocol.
  private func endEarly() {
    if window.left == 0 { close() }
  }

  /// The stream is closed, by whichever side. May be called again.
  func end() {
    isOpen = false
    held = []
    last?.promise?.fail(ChannelError.ioOnClosedChannel)
    last = nil
    requests.end()
  }

  // MARK: The answer

  func writeOn() {
    if isWritable { requests.writeOn() }
  }

  private func release() {
    guard let last else { return }
    self.last = nil
    send(last.payload, promise: last.promise)
  }

  private func send(_ payload: HTTP2Frame.FramePayload, promise: EventLoopPromise<Void>?) {
    guard isHeadStamped, case .headers = payload else {
      return connection.write(payload, on: id, promise: promise)
    }
    isHeadStamped = false
    connection.write(payload, on: id, promise: promise, stamps: requests.timeouts.stamps)
  }

  private func sent(_ bytes: Int) {
    unsentBytes -= bytes
    guard isFull, unsentBytes <= Self.waitingBytes.least else { return }
    isFull = false
    writeOn()
  }
}

extension HTTP2Stream: RequestTransport {
  var isHTTP2: Bool { true }
  var clientAddress: String? { connection.context?.channel.remoteAddress?.ipAddress }

  var isWritable: Bool {
    !isFull && connection.context?.channel.isWritable ?? false
  }

  func stampHead() -> Bool {
    isHeadStamped = connection.canStamp
    return isHeadStamped
  }

  func write(_ part: HTTPServerResponsePart, promise: EventLoopPromise<Void>?) {
    // Each part waits for the next; to send it may end the stream.
    if case .end = part {} else { release() }
    guard isOpen else {
      promise?.fail(ChannelError.ioOnClosedChannel)
      return
    }
    switch part {
    case .head(let head):
      last = (connection.headers(head), promise)
      // An interim answer never is the last part.
      if head.status.code < 200 { release() }
    case .body(let data):
      last = (.data(.init(data: data)), promise)
    case .end:
      var end = last ?? (.data(.init(data: .byteBuffer(ByteBuffer()))), nil)
      last = nil
      switch end.payload {
      case .headers(var head):
        head.endStream = true
        end.payload = .headers(head)
      case .data(var data):
        data.endStream = true
        end.payload = .data(data)
      default: preconditionFailure("only headers and data are buffered")
      }
      end.promise.setOrCascade(to: promise)
      if !isReceived {
        let written = eventLoop.makePromise(of: Void.self)
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        written.futureResult.whenSuccess {
          bound.value.isAnsweredEarly = true
          bound.value.endEarly()
        }
        end.promise.setOrCascade(to: written)
      }
      send(end.payload, promise: end.promise)
    }
  }

  func write(counted part: ByteBuffer) {
    let bytes = part.readableBytes
    unsentBytes += bytes
    connection.unsentBytes += bytes
    if unsentBytes >= Self.waitingBytes.most
      || connection.unsentBytes >= HTTP2Connection.waitingBytes
    {
      isFull = true
    }
    let promise = eventLoop.makePromise(of: Void.self)
    let bound = NIOLoopBound(self, eventLoop: eventLoop)
    promise.futureResult.whenComplete { result in
      bound.value.connection.unsentBytes -= bytes
      switch result {
      case .success: bound.value.sent(bytes)
      // The client gave up the stream, which is told only after this: more would be made for nobody.
      case .failure: bound.value.isFull = true
      }
    }
    write(.body(.byteBuffer(part)), promise: promise)
  }

  func flush() {
    release()
    // Also where the last part has ended the stream.
    connection.flush()
  }

  func flushLater() {
    release()
    connection.flushLater()
  }

  func readOn() {
    while !held.isEmpty, !requests.isHeld { requests.receive(held.removeFirst()) }
    widen()
  }

  func close() {
    guard isOpen else { return }
    connection.write(
      .rstStream(isAnsweredEarly && !isReceived ? .noError : .cancel), on: id, promise: nil)
    connection.flush()
    // While the client takes nothing the frame waits, and so does what would tell of the end.
    if isOpen { end() }
  }

  /// There are others on the connection.
  func closeOutput() {}

  /// Nobody can ask for another protocol on a stream.
  func takeMessages() {}

  func handOver(to exchange: BackendExchange, through codec: [any ChannelHandler]) {
    exchange.cancel()
    close()
  }
}
