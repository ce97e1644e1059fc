import NIOCore
import NIOEmbedded
import NIOHTTP2
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// A connection is looked at every 15 s; a client may be silent for 30 and idle for 60.
@Suite struct ConnectionLivenessTests {
  private let channel = EmbeddedChannel()
  private let liveness: ConnectionLiveness

  init() throws {
    liveness = ConnectionLiveness(
      eventLoop: channel.eventLoop, idleSeconds: 60, pingSeconds: 30)
    try channel.pipeline.syncOperations.addHandlers(NIOHTTP2Handler(mode: .server), liveness)
    try channel.connect(to: .init(unixDomainSocketPath: "/nowhere")).wait()
    try channel.writeInbound(
      ByteBuffer(bytes: Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + [0, 0, 0, 4, 0, 0, 0, 0, 0]))
    while try channel.readOutbound(as: ByteBuffer.self) != nil {}
  }

  /// What was said by the next looks, of which each finds that something was read or not.
  private func said(looks: Int, reading: Bool) throws -> [String] {
    var said: [String] = []
    for _ in 0..<looks {
      if reading { channel.pipeline.fireChannelReadComplete() }
      channel.embeddedEventLoop.advanceTime(by: .seconds(15))
      while let frame = try channel.readOutbound(as: ByteBuffer.self) {
        switch frame.getInteger(at: frame.readerIndex + 3, as: UInt8.self) {
        case 0x06: said.append("ping")
        case 0x07:
          let last: Int32 = frame.getInteger(at: frame.readerIndex + 9) ?? -1
          said.append("go away after \(last)")
        default: Issue.record("\(frame)")
        }
      }
    }
    return said
  }

  @Test func aConnectionWithoutRequestsIsEndedInTwoSteps() throws {
    liveness.streamBegan(7)
    #expect(try said(looks: 10, reading: true) == [])
    liveness.streamEnded()
    #expect(try said(looks: 3, reading: true) == [])
    #expect(try said(looks: 1, reading: true) == ["go away after \(Int32.max)"])
    // One that the client began before it heard so.
    liveness.streamBegan(9)
    #expect(try said(looks: 2, reading: true) == [] && channel.isActive)
    liveness.streamEnded()
    #expect(try said(looks: 1, reading: true) == ["go away after 9"])
    #expect(!channel.isActive)
  }

  @Test func aClientIsSentAwayOnceWhenTheServerStops() throws {
    liveness.streamBegan(3)
    liveness.leave()
    liveness.leave()
    #expect(try said(looks: 1, reading: true) == ["go away after \(Int32.max)"])
    #expect(channel.isActive, "a stream is still open")
    liveness.streamEnded()
    #expect(try said(looks: 1, reading: true) == ["go away after 3"])
  }

  @Test func aSilentClientIsAskedAndThenGivenUp() throws {
    liveness.streamBegan(1)
    #expect(try said(looks: 1, reading: false) == [])
    #expect(try said(looks: 1, reading: false) == ["ping"])
    // It answers.
    #expect(try said(looks: 2, reading: true) == [])
    #expect(try said(looks: 1, reading: false) == ["ping"])
    #expect(try said(looks: 1, reading: false) == [] && channel.isActive)
    #expect(try said(looks: 1, reading: false) == [])
    #expect(!channel.isActive)
  }
}
