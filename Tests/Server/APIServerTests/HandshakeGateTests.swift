import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPServing

@Suite struct HandshakeGateTests {
  /// Connections on one event loop, each of which has sent its ClientHello.
  private struct Burst {
    let loop: EmbeddedEventLoop = EmbeddedEventLoop()
    let counts: HandshakeCounts = HandshakeCounts()
    var channels: [EmbeddedChannel] = []

    init(_ count: Int, capacity: Int = 100) throws {
      let gate = HandshakeGate(on: loop, capacity: capacity, counts: counts)
      for _ in 0..<count {
        // Closing a channel runs its loop, so the gate has another one.
        let channel = EmbeddedChannel(handler: HandshakeGate.Turn(gate))
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        try channel.writeInbound(ByteBuffer(string: "hel"))
        try channel.writeInbound(ByteBuffer(string: "lo"))
        channels.append(channel)
      }
    }

    /// Returns the connections whose whole ClientHello has been passed on since the last call.
    func takeStarted() throws -> [Int] {
      try channels.indices.filter {
        try channels[$0].readInbound(as: ByteBuffer.self) == ByteBuffer(string: "hello")
      }
    }
  }

  @Test func aLoopReadsItsSocketsBetweenHandshakes() throws {
    let burst = try Burst(34)
    #expect(try burst.takeStarted() == [])
    burst.loop.run()
    #expect(try burst.takeStarted() == Array(0..<32))
    burst.loop.advanceTime(by: .milliseconds(1))
    #expect(try burst.takeStarted() == [32, 33])
    try burst.channels[0].writeInbound(ByteBuffer(string: "hello"))
    #expect(try burst.takeStarted() == [0])
  }

  @Test func abandonedAndSurplusConnectionsGetNoHandshake() throws {
    let burst = try Burst(5, capacity: 4)
    #expect(!burst.channels[0].isActive)
    try burst.channels[2].close().wait()
    burst.loop.run()
    #expect(try burst.takeStarted() == [1, 3, 4])
    #expect(burst.counts.values == .init(served: 3, abandoned: 1, overflowed: 1))
  }

  @Test func aWaitingConnectionBuffersLittle() throws {
    let burst = try Burst(1)
    try burst.channels[0].writeInbound(ByteBuffer(repeating: 0, count: 32 << 10))
    #expect(!burst.channels[0].isActive)
    burst.loop.run()
    #expect(burst.counts.values.served == 0)
  }

  /// Clients arrive at twice the rate that the server can serve, and give up after three seconds.
  @Test func aStandingQueueServesClientsThatStillHaveTime() {
    var queue = HandshakeQueue<Int>(capacity: 1_000)
    var waits: [Int] = []
    for tick in 0..<3_000 {
      let now = NIODeadline.uptimeNanoseconds(UInt64(tick) * 10_000_000)
      #expect(queue.add(tick, now: now) == nil)
      queue.remove(tick - 300)
      if tick.isMultiple(of: 2), let served = queue.next(now: now) { waits.append(tick - served) }
    }
    #expect(waits.count == 1_500)
    #expect(waits.max() == 100)
  }
}
