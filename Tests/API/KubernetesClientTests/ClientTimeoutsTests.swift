import AdaptiveTimeout
import NIOCore
import NIOHTTP1
import NIOPosix
import Testing

@testable import KubernetesClient

@Suite struct ClientTimeoutsTests {
  @Test(arguments: [(3, 8_000), (30, 30_000)] as [(Int64, Int)])
  func slowConnectionsRaiseTheTimeoutsForAWhile(handshakeSeconds: Int64, raised: Int) {
    let usual = ClientTimeouts(
      connectSeconds: 3, handshakeSeconds: handshakeSeconds, silenceSeconds: 12)
    var timeouts = usual
    timeouts.connected(after: .seconds(4))
    #expect([timeouts.connect.value, timeouts.handshake.value] == [8_000, raised])
    for _ in 0..<40 { timeouts.connected(after: .milliseconds(5)) }
    #expect([timeouts.connect, timeouts.handshake] == [usual.connect, usual.handshake])
  }

  @Test(arguments: [false, true])
  func aResponseThatStillArrivesMayExceedItsTimeout(extendsOnProgress: Bool) {
    let request = HTTPExchange.Request(
      head: HTTPRequestHead(version: .http1_1, method: .GET, uri: "/"), timeout: .seconds(30),
      extendsOnProgress: extendsOnProgress)
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let reader = ResponseReader(HTTPExchange(request, promise: loop.makePromise()))
    defer { reader.fail(CancellationError()) }
    let start = reader.lastRead
    reader.lastRead = start + .seconds(20)
    #expect(reader.deadline == start + .seconds(extendsOnProgress ? 50 : 30))
    #expect((reader.expiry(at: start + .seconds(49)) == nil) == extendsOnProgress)
    #expect(reader.expiry(at: start + .seconds(50)) != nil)
  }
}
