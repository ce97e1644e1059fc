import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP1
import NIOHTTP2
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// What streams of HTTP/2 write, frame by frame. What they read comes through a real connection elsewhere.
@Suite struct HTTP2StreamTests {
  private let client: EmbeddedHTTP2
  private let stream: HTTP2Stream
  private var channel: EmbeddedChannel { client.channel }

  /// Keeps frames like a client that takes nothing.
  private final class Kept: ChannelOutboundHandler {
    typealias OutboundIn = HTTP2Frame
    var promises: [EventLoopPromise<Void>] = []

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
      if let promise { promises.append(promise) }
    }
  }

  init() throws {
    client = try EmbeddedHTTP2()
    stream = HTTP2Stream(
      1, client.makeRequests(), client.connection, client.channel.eventLoop)
    // The request is complete.
    stream.receive(.end(nil))
  }

  private func write(_ parts: HTTPServerResponsePart...) {
    for part in parts { stream.write(part, promise: nil) }
    stream.flush()
  }

  private func written() throws -> [String] { try client.written() }

  private func head(_ status: HTTPResponseStatus = .ok) -> HTTPServerResponsePart {
    .head(HTTPResponseHead(version: .http1_1, status: status, headers: ["Connection": "close"]))
  }

  private func body(_ count: Int) -> HTTPServerResponsePart {
    .body(.byteBuffer(ByteBuffer(repeating: 7, count: count)))
  }

  @Test func theLastPartSaysThatItIs() throws {
    write(head(), body(10), .end(nil))
    #expect(try written() == ["200", "10 end"])
    write(head(.noContent), .end(nil))
    #expect(try written() == ["204 end"])
    write(head(.continue), head(), body(1), body(2), .end(nil))
    #expect(try written() == ["100", "200", "1", "2 end"])
  }

  @Test func whatIsFlushedIsNotHeldBack() throws {
    let promise = channel.eventLoop.makePromise(of: Void.self)
    write(head())
    #expect(try written() == ["200"])
    stream.write(body(5), promise: promise)
    stream.flush()
    #expect(try written() == ["5"])
    try promise.futureResult.wait()
    write(.end(nil))
    #expect(try written() == ["0 end"])
  }

  @Test func whatComesAfterTheEndIsLost() throws {
    stream.end()
    let promise = channel.eventLoop.makePromise(of: Void.self)
    stream.write(body(5), promise: promise)
    #expect(throws: ChannelError.self) { try promise.futureResult.wait() }
    stream.close()
    #expect(try written() == [])
  }

  /// The library tells of the end once the client takes the frame that says so, which may be never.
  @Test func aStreamThatIsGivenUpIsOver() throws {
    stream.close()
    write(head(), body(5), .end(nil))
    stream.close()
    #expect(try written() == ["\(HTTP2ErrorCode.cancel)"])
  }

  @Test func moreIsMadeWhenTheClientTookHalf() throws {
    let kept = Kept()
    try channel.pipeline.syncOperations.addHandler(kept, position: .first)
    for _ in 0..<4 {
      #expect(stream.isWritable)
      stream.write(counted: ByteBuffer(repeating: 7, count: 64 * 1024))
      stream.flush()
    }
    #expect(!stream.isWritable)
    kept.promises[0].succeed()
    #expect(!stream.isWritable)
    kept.promises[1].succeed()
    #expect(stream.isWritable)
    // What the client has given up nobody takes.
    for promise in kept.promises[2...] { promise.fail(ChannelError.eof) }
    #expect(!stream.isWritable)
  }

  /// Clients may ask for the same long answer on all their streams and take none of it.
  @Test func ofALongAnswerNoMoreIsMadeThanMayWait() throws {
    let kept = Kept()
    try channel.pipeline.syncOperations.addHandler(kept, position: .first)
    try client.begin(3, 5)
    for requests in client.requests.suffix(2) {
      requests.state = .responding(keepAlive: true, version: .http1_1)
      requests.write(
        HTTPResponse(bytes: Array(repeating: 7, count: 1 << 20)), stream: nil, version: .http1_1,
        isHead: false, keepAlive: true)
      // Once much waits on the connection each stream has one piece there.
      client.connection.unsentBytes = HTTP2Connection.waitingBytes
    }
    #expect(kept.promises.count == 4 + 1)
    for promise in kept.promises { promise.fail(ChannelError.eof) }
  }

  /// Its window may stay closed for ever.
  @Test func aClientThatDoesNotTakeItsAnswerIsGivenUp() throws {
    try client.begin(3)
    let requests = client.requests[0]
    requests.state = .responding(keepAlive: true, version: .http1_1)
    client.send(0, on: 3, window: 10, isLast: true)
    requests.write(
      HTTPResponse(text: "a"), stream: nil, version: .http1_1, isHead: false, keepAlive: true)
    #expect(try written() == ["200", "1 end"])
    channel.embeddedEventLoop.advanceTime(by: .seconds(HTTPLimits().stallSeconds + 1))
    #expect(try written() == ["\(HTTP2ErrorCode.cancel)"])
  }

  /// Were the oldest always the first, the others would be given up while it takes all.
  @Test func longAnswersTakeTurns() throws {
    try client.begin(3, 5, 7)
    let channel = channel
    for requests in client.requests {
      requests.pieces = ResponsePieces {
        // The client takes one at a time.
        channel.isWritable = false
        return ByteBuffer(repeating: 7, count: 10)
      }
    }
    var order: [Int] = []
    for _ in 0..<6 {
      channel.isWritable = true
      channel.pipeline.fireChannelWritabilityChanged()
      while let frame = try channel.readOutbound(as: HTTP2Frame.self) {
        order.append(Int(frame.streamID))
      }
    }
    #expect(order == [3, 5, 7, 3, 5, 7])
  }

  @Test func aLongResponseYieldsTheLoopAfterItsTimeSlice() throws {
    try client.begin(3)
    let (loop, made) = (channel.embeddedEventLoop, LockedValue(0))
    let requests = try #require(client.requests.last)
    requests.pieces = ResponsePieces {
      made.set(made.get() + 1)
      if made.get() == 2 { loop.advanceTime(by: ResponseTurns.slice) }
      return made.get() < 5 ? ByteBuffer(repeating: 7, count: 10) : nil
    }
    for _ in 0..<2 { requests.writeOn() }
    #expect(made.get() == 2)
    loop.advanceTime(by: ResponseTurns.slice)
    #expect(made.get() == 5)
  }

  @Test func aNewResponseQueuesWhileOthersWaitForTheirTurn() throws {
    try client.begin(3, 5)
    let (loop, made) = (channel.embeddedEventLoop, LockedValue(0))
    let requests = client.requests[0]
    requests.timeouts.turns.enqueue(client.requests[1], after: ResponseTurns.slice, on: loop)
    requests.state = .responding(keepAlive: true, version: .http1_1)
    var response = HTTPResponse(text: "")
    response.body = .pieces(
      ResponsePieces {
        made.set(made.get() + 1)
        return nil
      })
    requests.write(response, stream: nil, version: .http1_1, isHead: false, keepAlive: true)
    #expect(made.get() == 0)
    loop.advanceTime(by: ResponseTurns.slice)
    #expect(made.get() == 1)
  }

  @Test func aResponseThatOverranItsSliceWaitsLonger() throws {
    try client.begin(3, 5, 7)
    let (turns, order) = (ResponseTurns(), LockedValue<[Int64]>([]))
    for (requests, used) in zip(client.requests, [40, 1, 2] as [Int64]) {
      requests.pieces = ResponsePieces {
        order.set(order.get() + [used])
        return nil
      }
      turns.enqueue(requests, after: .milliseconds(used), on: channel.eventLoop)
    }
    channel.embeddedEventLoop.advanceTime(by: ResponseTurns.slice)
    #expect(order.get() == [1, 2, 40])
  }

  @Test func theErrorOfAStreamEndsNoOther() throws {
    try client.begin(3, 5)
    // The window of the first was widened after all had come; the library has reset another.
    channel.pipeline.fireErrorCaught(
      NIOHTTP2Errors.streamError(
        streamID: 3, baseError: NIOHTTP2Errors.badStreamStateTransition()))
    channel.pipeline.fireErrorCaught(NIOHTTP2Errors.contentLengthViolated())
    #expect(try written() == [] && channel.isActive)
    channel.pipeline.fireErrorCaught(
      NIOHTTP2Errors.streamError(streamID: 5, baseError: NIOHTTP2Errors.contentLengthViolated()))
    #expect(try written() == ["\(HTTP2ErrorCode.cancel)"] && channel.isActive)
  }

  @Test func windowsAreWidenedWhenHalfOfThemIsUsed() throws {
    let all = HTTP2Window.bytes
    // What the client may send at first is less.
    client.tell(.rootStream, window: all / 2)
    #expect(try written() == ["0 +\(all / 2)"])
    client.tell(.rootStream, window: all)
    client.tell(.rootStream, window: all / 2 + 1)
    #expect(try written() == [])
    client.tell(.rootStream, window: 10)
    #expect(try written() == ["0 +\(all - 10)"])
    // As long as the client takes nothing, that waits: it is not said again.
    client.tell(.rootStream, window: 5)
    #expect(try written() == [])
    client.tell(.rootStream, window: all - 5)
    client.tell(.rootStream, window: 10)
    #expect(try written() == ["0 +\(all - 10)"])
    // Of a request that is complete nothing more comes.
    stream.windowChanged(to: 10)
    #expect(try written() == [])
  }

  @Test func requestsHaveHeadsOfHTTP1() throws {
    let block: HPACKHeaders = [
      ":method": "PUT", ":path": "/api", ":scheme": "https", ":authority": "here:1", "a": "b",
      "cookie": "c=1", "cookie": "d=2",
    ]
    #expect(
      HTTP2Heads.request(.init(headers: block))
        == HTTPRequestHead(
          version: .init(major: 2, minor: 0), method: .PUT, uri: "/api",
          headers: [
            "a": "b", "cookie": "c=1; d=2", "host": "here:1", "transfer-encoding": "chunked",
          ]))
  }

  /// A part that is missing, repeated, misplaced or not allowed, RFC 9113, section 8.2 and 8.3.
  @Test(arguments: [
    [(":method", "GET"), (":scheme", "https")], [(":method", "GET"), (":path", "/")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/a b")],
    [(":method", "GET"), (":scheme", "https"), (":path", "")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/"), (":path", "/")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/"), (":other", "x")],
    [(":method", "GET"), (":scheme", "https"), ("a", "b"), (":path", "/")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/"), ("A", "b")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/"), ("a b", "b")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/"), ("a", "b\r\nc: d")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/"), ("connection", "close")],
    [(":method", "GET"), (":scheme", "https"), (":path", "/"), ("te", "gzip")],
    [(":method", "GET"), (":scheme", "https"), ("cookie", "b"), (":path", "/")],
    [(":method", "PUT"), (":scheme", "https"), (":path", "/"), ("host", "a"), ("host", "b")],
    [(":method", "PUT"), (":scheme", "https"), (":path", "/"), ("content-length", "+5")],
    [
      (":method", "PUT"), (":scheme", "https"), (":path", "/"), ("content-length", "5"),
      ("content-length", "5"),
    ],
  ])
  func malformedHeadsAreNoRequests(_ fields: [(String, String)]) {
    #expect(HTTP2Heads.request(.init(headers: HPACKHeaders(fields))) == nil, "\(fields)")
  }

  /// What is new in each answer would fill the table of what both sides know.
  @Test func onlyWhatComesAgainIsKept() {
    let head = HTTPResponseHead(
      version: .http1_1, status: .created,
      headers: ["Audit-Id": "1", "Content-Type": "a", "Connection": "close"])
    let first = HTTP2Heads.answer(head, isFirst: true)
    let later = HTTP2Heads.answer(head, isFirst: false)
    let expected: HPACKHeaders = [":status": "201", "audit-id": "1", "content-type": "a"]
    #expect(first == expected && later == expected)
    #expect(first.map(\.indexable) == [.indexable, .indexable, .indexable])
    #expect(later.map(\.indexable) == [.indexable, .nonIndexable, .indexable])
  }
}
