import NIOCore
import NIOEmbedded
import NIOHTTP1
import NIOHTTP2
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// Bodies that do not come with the heads of their requests.
@Suite struct AwaitedBodyTests {
  private static let initial = HTTP2Window.initialBytes
  private static let padding = HTTP2Window.paddingBytes
  private static let long = 1_000_000

  private func limits(long: Int = 64, shortBytes: Int = 1 << 20) -> HTTPLimits {
    var limits = HTTPLimits()
    limits.maximumLongBodies = long
    limits.maximumShortBodyBytes = shortBytes
    return limits
  }

  private static func refuse() -> EarlyDecision {
    .answer(HTTPResponse(status: .unauthorized, bytes: [1, 2, 3]))
  }

  @Test func whoIsRefusedIsToldBeforeTheBodyComes() throws {
    let client = try EmbeddedHTTP2(decide: Self.refuse)
    try client.begin(1, contentLength: Self.long)
    #expect(try client.written() == ["401", "3 end"])
    // What is on its way is dropped, and the client never gets a larger window.
    client.send(Self.initial - 10, on: 1, window: 10)
    #expect(try client.written() == [])
    client.send(10, on: 1, window: 0)
    #expect(try client.written() == ["\(HTTP2ErrorCode.noError)"])
    // One that goes on slowly is told to stop all the same.
    try client.begin(3, contentLength: Self.long)
    #expect(try client.written() == ["401", "3 end"])
    client.channel.embeddedEventLoop.advanceTime(by: .seconds(3))
    #expect(try client.written() == ["\(HTTP2ErrorCode.noError)"])
    #expect(client.channel.isActive)
  }

  @Test func aLongBodyGetsItsWindowAtOnce() throws {
    let client = try EmbeddedHTTP2()
    try client.begin(1, contentLength: Self.long)
    #expect(try client.written() == ["1 +\(Self.long + Self.padding - Self.initial)"])
    client.tell(1, window: Self.long + Self.padding)
    client.send(400_000, on: 1, window: Self.long + Self.padding - 400_000)
    #expect(try client.written() == [])
    // Bytes that only fill up frames are given back.
    client.send(100_000, on: 1, window: 499_000)
    #expect(try client.written() == ["1 +\(1_000 + Self.padding)"])
    // Of a body of unknown length one byte more than may be shows that it is too long.
    try client.begin(3, contentLength: nil)
    #expect(
      try client.written()
        == ["3 +\(HTTPLimits().maximumBodyBytes + 1 + Self.padding - Self.initial)"])
  }

  @Test func bodiesThatAreTooLongAreNotRead() throws {
    let client = try EmbeddedHTTP2()
    try client.begin(1, contentLength: HTTPLimits().maximumBodyBytes + 1)
    #expect(try client.written().first == "413")
  }

  @Test func longBodiesWaitForEachOther() throws {
    let client = try EmbeddedHTTP2(limits: limits(long: 1))
    try client.begin(1, 3, 5, 7, contentLength: Self.long)
    let widened = "+\(Self.long + Self.padding - Self.initial)"
    #expect(try client.written() == ["1 \(widened)"])
    // What the others may send anyway is kept for them.
    client.send(Self.initial, on: 5, window: 0)
    #expect(try client.written() == [])
    client.reset(3)
    #expect(try client.written() == [])
    client.reset(1)
    #expect(try client.written() == ["5 \(widened)"])
    client.reset(5)
    #expect(try client.written() == ["7 \(widened)"])
    client.reset(7)
    try client.begin(9, contentLength: Self.long)
    #expect(try client.written() == ["9 \(widened)"])
  }

  @Test func whoWaitsForTooLongIsToldToComeAgain() throws {
    let client = try EmbeddedHTTP2(limits: limits(long: 0))
    try client.begin(1, contentLength: Self.long)
    #expect(try client.written() == [])
    client.channel.embeddedEventLoop.advanceTime(by: .seconds(HTTPLimits().bodySeconds + 1))
    #expect(try client.written().first == "429")
  }

  /// Counts how often the connection asks for more.
  private final class Reads: ChannelOutboundHandler {
    typealias OutboundIn = HTTPServerResponsePart
    var count = 0

    func read(context: ChannelHandlerContext) { count += 1 }
  }

  /// A connection of HTTP/1.1 with the head of a request whose body is to come.
  private static func http1(_ client: EmbeddedHTTP2, _ reads: Reads, _ headers: HTTPHeaders)
    -> EmbeddedChannel
  {
    let loop = client.channel.embeddedEventLoop
    let channel = EmbeddedChannel(
      handlers: [reads, HTTP1Connection(client.makeRequests(), eventLoop: loop)], loop: loop)
    var head = HTTPRequestHead(version: .http1_1, method: .PUT, uri: "/version", headers: headers)
    head.headers.add(name: "Host", value: "a")
    channel.pipeline.fireChannelRead(HTTPServerRequestPart.head(head))
    channel.pipeline.fireChannelReadComplete()
    channel.read()
    return channel
  }

  @Test func aConnectionOfHTTP1IsNotReadMeanwhile() throws {
    let client = try EmbeddedHTTP2(limits: limits(long: 0))
    let loop = client.channel.embeddedEventLoop
    let reads = Reads()
    let channel = Self.http1(client, reads, ["Content-Length": "\(Self.long)"])
    #expect(reads.count == 0)
    loop.advanceTime(by: .seconds(HTTPLimits().bodySeconds + 1))
    let answer = try channel.readOutbound(as: HTTPServerResponsePart.self)
    guard case .head(let refusal) = answer else {
      Issue.record("\(String(describing: answer))")
      return
    }
    #expect(refusal.status == .tooManyRequests)
    // What is left is dropped.
    #expect(reads.count == 1)
  }

  /// One that is too long may show it before it goes on reading.
  @Test func aConnectionOfHTTP1IsReadOnHoweverItsWaitEnds() throws {
    var limits = limits(long: 1)
    limits.maximumBodyBytes = Self.long
    let client = try EmbeddedHTTP2(limits: limits)
    try client.begin(1, contentLength: Self.long)
    let reads = Reads()
    let loop = client.channel.embeddedEventLoop
    let channel = Self.http1(client, reads, ["Transfer-Encoding": "chunked"])
    #expect(reads.count == 0)
    // Its turn has come, but it has not begun yet.
    client.channel.pipeline.fireUserInboundEventTriggered(
      StreamClosedEvent(streamID: 1, reason: .cancel))
    channel.pipeline.fireChannelRead(
      HTTPServerRequestPart.body(ByteBuffer(repeating: 7, count: Self.long + 1)))
    loop.run()
    #expect(reads.count == 1)
  }

  @Test func aShortBodyComesThoughItsClientFillsUpFrames() throws {
    let client = try EmbeddedHTTP2()
    let pipeline = client.channel.pipeline
    pipeline.fireChannelRead(
      HTTP2Frame(
        streamID: 1,
        payload: .headers(
          .init(headers: [
            ":method": "PUT", ":path": "/version", ":scheme": "https", "content-length": "60000",
          ]))))
    client.send(50_000, on: 1, window: 0)
    pipeline.fireChannelReadComplete()
    #expect(try client.written() == ["1 +\(10_000 + Self.padding)"])
  }

  @Test func nobodyIsAskedForAShortBodyUnlessThereAreMany() throws {
    let client = try EmbeddedHTTP2(limits: limits(shortBytes: 1_000), decide: Self.refuse)
    try client.begin(1, 3, contentLength: 500)
    #expect(try client.written() == [])
    try client.begin(5, contentLength: 1)
    #expect(try client.written() == ["401", "3 end"])
    client.reset(1)
    try client.begin(7, contentLength: 500)
    #expect(try client.written() == [])
  }

  /// The head of one that was reset may not have reached the client when it ends its request.
  @Test func theEndOfARefusedRequestBeginsNone() throws {
    let client = try EmbeddedHTTP2()
    try client.begin(5)
    let known = client.requests.count
    try client.begin(3)
    #expect(client.requests.count == known)
  }
}
