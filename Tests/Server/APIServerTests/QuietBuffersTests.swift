import NIOCore
import NIOEmbedded
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// The handlers on both sides of TLS that keep a quiet connection small.
@Suite struct QuietBuffersTests {
  @Test func largeAnswersAreGivenBackOnceTheConnectionIsQuiet() throws {
    let channel = EmbeddedChannel(handler: SentPages())
    defer { _ = try? channel.finish() }
    // As the TLS handler's: it stays when all of it was sent.
    let buffer = ByteBuffer(repeating: 7, count: 256 * 1024)
    try channel.writeOutbound(buffer)
    #expect(try channel.readOutbound(as: ByteBuffer.self) == buffer)
    #expect(buffer.readableBytesView.allSatisfy { $0 == 7 })
    channel.embeddedEventLoop.advanceTime(by: SentPages.quiet)
    let zeros = buffer.readableBytesView.count { $0 == 0 }
    #expect(zeros > 240 * 1024)
  }

  @Test func smallRequestsTravelInBuffersOfTheirSize() throws {
    let channel = EmbeddedChannel(handler: ReceivedBytes())
    defer { _ = try? channel.finish() }
    var decrypted = ByteBuffer()
    decrypted.reserveCapacity(32 * 1024)
    decrypted.writeString("request")
    for _ in 0..<2 {
      try channel.writeInbound(decrypted)
      let passed = try #require(try channel.readInbound(as: ByteBuffer.self))
      #expect(passed == decrypted)
      #expect(passed.capacity < 100)
    }
    let large = ByteBuffer(repeating: 7, count: 20_000)
    try channel.writeInbound(large)
    #expect(try channel.readInbound(as: ByteBuffer.self) == large)
  }

  @Test func smallPartsGoOutTogether() throws {
    let channel = EmbeddedChannel(handler: GatheredWrites())
    defer { _ = try? channel.finish() }
    for count in [9, 100, 9, 300] {
      channel.write(ByteBuffer(repeating: 7, count: count), promise: nil)
    }
    channel.flush()
    #expect(try channel.readOutbound(as: ByteBuffer.self)?.readableBytes == 418)
    // What is large goes as it is, behind what came before it.
    for count in [9, GatheredWrites.gatheredBytes, 5] {
      channel.write(ByteBuffer(repeating: 7, count: count), promise: nil)
    }
    channel.flush()
    for count in [9, GatheredWrites.gatheredBytes, 5] {
      #expect(try channel.readOutbound(as: ByteBuffer.self)?.readableBytes == count)
    }
    #expect(try channel.readOutbound(as: ByteBuffer.self) == nil)
  }
}
