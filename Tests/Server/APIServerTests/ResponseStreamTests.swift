import HTTPRelay
import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

@Suite struct ResponseStreamTests {
  /// Keeps what is written.
  private final class Kept: RequestTransport {
    let eventLoop: any EventLoop
    var parts: [HTTPServerResponsePart] = []
    var isOpen = true

    init(_ eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    var isHTTP2: Bool { false }
    var isWritable: Bool { true }
    var clientAddress: String? { nil }
    func stampHead() -> Bool { false }
    func write(_ part: HTTPServerResponsePart, promise: EventLoopPromise<Void>?) {
      parts.append(part)
      promise?.succeed()
    }
    func write(counted part: ByteBuffer) { write(.body(.byteBuffer(part)), promise: nil) }
    func flush() {}
    func readOn() {}
    func close() { isOpen = false }
    func closeOutput() {}
    func takeMessages() {}
    func handOver(to exchange: BackendExchange, through codec: [any ChannelHandler]) {}
  }

  private let transport: Kept
  private let stream: ResponseStream
  private let loop: EmbeddedEventLoop = EmbeddedEventLoop()

  init() {
    transport = Kept(loop)
    stream = ResponseStream(eventLoop: loop, timers: StreamTimers(loop), maximumPendingBytes: 4)
  }

  private func body(_ bytes: UInt8...) -> HTTPServerResponsePart {
    .body(.byteBuffer(ByteBuffer(bytes: bytes)))
  }

  /// What is watched may change before the answer's head is written.
  @Test func theBodyWaitsForItsHead() throws {
    #expect(stream.write([1]) && stream.write([2]))
    stream.attach(transport)
    #expect(transport.parts == [])
    stream.open()
    #expect(transport.parts == [body(1), body(2)])
    stream.write([3])
    #expect(transport.parts == [body(1), body(2), body(3)])
  }

  @Test func timersRunInOrderAndNeverEarlyUntilTheStreamEnds() {
    let calls = LockedValue<[Int64]>([])
    for due: Int64 in [2_000, 150, 900, 5_000] {
      stream.schedule(at: loop.now + .milliseconds(due)) { calls.set(calls.get() + [due]) }
    }
    loop.advanceTime(by: .milliseconds(149))
    #expect(calls.get() == [])
    loop.advanceTime(by: .milliseconds(1_851))
    #expect(calls.get() == [150, 900, 2_000])
    stream.abort()
    stream.schedule(at: loop.now) { calls.set([]) }
    loop.advanceTime(by: .seconds(10))
    #expect(calls.get() == [150, 900, 2_000])
  }

  @Test func oneThatEndsBeforeItBeganEndsAll() throws {
    stream.write([1])
    stream.finish()
    stream.attach(transport)
    #expect(transport.parts == [])
    stream.open()
    #expect(transport.parts == [body(1), .end(nil)])
    #expect(stream.isClosed && transport.isOpen)
  }

  /// Too much was written before the client could take any of it.
  @Test func oneThatIsGivenUpBeforeItBeganEndsTheConnection() throws {
    #expect(stream.write([1, 2, 3]))
    #expect(!stream.write([4, 5]))
    #expect(stream.isClosed && transport.isOpen)
    stream.attach(transport)
    #expect(!transport.isOpen)
  }
}
