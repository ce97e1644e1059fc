import Keyspace
import NIOCore
import NIOPosix
import Testing

@testable import APIRegistry

@Suite struct WatchOverflowTests {
  @Test func aWatchDeliversItsFirstBatchBeforeItOverflows() async {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let (deliveries, continuation) = AsyncStream<String>.makeStream()
    let pump = WatchPump(loop: loop) { delivery in
      switch delivery {
      case .events(let events, let revision): continuation.yield("\(events.count) to \(revision)")
      case .overflow, .end:
        continuation.yield("\(delivery)")
        continuation.finish()
      }
    }
    let event = Event(
      revision: 1, kind: .put, key: Key("pods/a/b"), value: [], previous: nil,
      provenance: Provenance(user: "test", verb: "create"), timeMilliseconds: 0, requestID: 0)
    loop.execute {
      pump.receive(Array(repeating: event, count: WatchPump.maximumQueuedEvents + 1), upTo: 1)
      pump.receive([event], upTo: 2)
      pump.receive([], upTo: 3)
    }
    #expect(await deliveries.reduce([]) { $0 + [$1] } == ["20001 to 1", "overflow"])
  }
}
