import APIRegistry
import Glibc
import JSONDocument
import Keyspace
import KubernetesCore
import NIOCore
import NIOPosix
import PeerViews
import Synchronization
import TestSupport
import Testing

@testable import APIServer

@Suite struct PeerBroadcastTests {
  /// Applies the events of a watch, as an informer does.
  private final class Client: PeerWatchOutput {
    struct State {
      var ranges: [String: String] = [:]
      var revision: Revision = 0
      var events: Int = 0
      var isWritable: Bool = true
      var isFinished: Bool = false
    }

    let state: Mutex<State> = Mutex(State())

    var isWritable: Bool { state.withLock { $0.isWritable } }

    var eventLoop: (any EventLoop)? { nil }

    func finish() { state.withLock { $0.isFinished = true } }

    func send(_ events: ByteBuffer) {
      for line in events.readableBytesView.split(separator: UInt8(ascii: "\n")) {
        let event = (try? JSONValue(parsing: Array(line))) ?? .null
        let node = CoreV1.Node(event["object"] ?? .null)
        let revision = Revision(node.metadata.resourceVersion) ?? 0
        state.withLock { state in
          #expect(state.isWritable && revision > state.revision)
          state.ranges[node.metadata.name] = event["type"] == "DELETED" ? nil : node.spec.podCIDR
          state.revision = revision
          state.events += 1
        }
      }
    }
  }

  private struct Server {
    var cache: PeerCache
    var broadcast: PeerBroadcast = PeerBroadcast()
    var revision: Revision = 1
    let inbox: EventInbox = EventInbox(
      FrozenStore(entries: [], revision: 1), prefixes: [], after: 1,
      into: EventBacklog(after: 1, limit: .events(1)))

    init(retainedChanges: Int = 10_000) {
      cache = PeerCache(
        .nodes, state: FrozenStore(entries: [], revision: 1).current(),
        retainedChanges: retainedChanges)
    }

    /// Deletes the node if `range` is nil.
    mutating func write(_ name: String, range: String?) {
      revision += 1
      let node: JSONValue = [
        "metadata": ["name": .string(name)], "spec": ["podCIDR": .string(range ?? "")],
      ]
      let event = Event(
        revision: revision, kind: range == nil ? .delete : .put, key: Key("nodes//\(name)"),
        value: node.serialized(), previous: nil, provenance: Provenance(user: "u", verb: "update"),
        timeMilliseconds: 0, requestID: 0)
      if cache.apply(event) != nil { broadcast.changed(at: revision) }
      inbox.withState { $0.apply([], upTo: revision, prefix: 0) }
    }

    /// Returns the sum of the pauses.
    mutating func settle() -> Duration {
      var total: Duration = .zero
      while let pause = broadcast.step(cache) { total += pause }
      return total
    }
  }

  @Test(arguments: 0..<10 as Range<UInt64>)
  func clientsConvergeThroughStallsAndResumptions(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var server = Server(retainedChanges: 200)
    let clients = (0..<5).map { _ in Client() }
    var progress = clients.map { server.broadcast.add($0, after: 1, inbox: server.inbox) }
    var expected: [String: String] = [:]
    for step in 0..<2_000 {
      let index = Int.random(in: clients.indices, using: &random)
      switch Int.random(in: 0..<6, using: &random) {
      case 0: clients[index].state.withLock { $0.isWritable.toggle() }
      case 1: _ = server.broadcast.step(server.cache)
      case 2:
        progress[index] = server.broadcast.add(
          clients[index], after: progress[index](), inbox: server.inbox)
      default:
        let name = "n\(Int.random(in: 0..<8, using: &random))"
        expected[name] = step.isMultiple(of: 4) ? nil : "\(step)"
        server.write(name, range: expected[name])
      }
    }
    for client in clients { client.state.withLock { $0.isWritable = true } }
    _ = server.settle()
    #expect(clients.allSatisfy { $0.state.withLock { $0.ranges == expected && !$0.isFinished } })
    #expect(progress.allSatisfy { $0() == server.revision })
  }

  @Test func aBusyObjectIsSentOnceAndAtTheBoundedRate() {
    var server = Server()
    let clients = (0..<1_000).map { _ in Client() }
    for client in clients { _ = server.broadcast.add(client, after: 1, inbox: server.inbox) }
    for number in 0..<100 { server.write("a", range: "\(number)") }
    #expect(server.broadcast.pendingChanges(server.cache) == 100_000)
    var delay: Duration = .zero
    while let pause = server.broadcast.step(server.cache) {
      if server.broadcast.pendingChanges(server.cache) > 0 {
        delay += pause
      } else {
        #expect(delay + pause == .seconds(4))
      }
    }
    let rated = Duration.seconds(1_000 * PeerBroadcast.bytesPerWrite) / PeerBroadcast.bytesPerSecond
    #expect((rated * 0.9..<rated * 1.1).contains(delay))
    #expect(clients.allSatisfy { $0.state.withLock { $0.events == 1 && $0.ranges == ["a": "99"] } })
  }

  @Test func aWatchBehindTheHistoryEnds() {
    var server = Server(retainedChanges: 2)
    let client = Client()
    let progress = server.broadcast.add(client, after: 1, inbox: server.inbox)
    for number in 0..<5 { server.write("n\(number)", range: "r") }
    _ = server.settle()
    #expect(client.state.withLock { $0.isFinished && $0.events == 0 } && progress() == 1)
  }

  @Test func churnAmongFewObjectsEndsNoWatch() {
    var server = Server(retainedChanges: 4)
    let client = Client()
    _ = server.broadcast.add(client, after: 1, inbox: server.inbox)
    for number in 0..<99 { server.write("n\(number % 3)", range: "\(number)") }
    server.write("n0", range: nil)
    _ = server.settle()
    let state = client.state.withLock { $0 }
    #expect(!state.isFinished && state.events == 3 && state.ranges == ["n1": "97", "n2": "98"])
  }

  @Test(arguments: [(1, 7), (10, 30), (1_000, 250)])
  func slowEventLoopsSlowTheBroadcast(elapsed: Int, expected: Int) {
    let pause = FanOutPace.pause(
      .milliseconds(8), afterWorking: .milliseconds(elapsed), limit: PeerBroadcast.longestYield)
    #expect(pause == .milliseconds(expected))
  }

  /// A watch whose writes take a millisecond of its event loop.
  private final class SlowClient: PeerWatchOutput {
    final class Writes: Sendable {
      let counts: Mutex<(queued: Int, mostQueued: Int, done: Int)> = Mutex((0, 0, 0))
    }

    let eventLoop: (any EventLoop)?
    let isWritable: Bool = true
    private let writes: Writes

    init(_ loop: any EventLoop, _ writes: Writes) { (eventLoop, self.writes) = (loop, writes) }

    func finish() {}

    func send(_ events: ByteBuffer) {
      writes.counts.withLock { $0 = ($0.queued + 1, max($0.mostQueued, $0.queued + 1), $0.done) }
      eventLoop?.execute { [writes] in
        usleep(1_000)
        writes.counts.withLock { $0 = ($0.queued - 1, $0.mostQueued, $0.done + 1) }
      }
    }
  }

  @Test func anEventLoopHoldsTheWritesOfOneStepAtMost() async throws {
    try await TestServer.run { server in
      let (loop, writes) = (MultiThreadedEventLoopGroup.singleton.next(), SlowClient.Writes())
      let feed = PeerFeed(.nodes, store: server.replica)
      let start = try await feed.list(PeerSelection(), notOlderThan: 0).revision
      for _ in 0..<100 {
        _ = try await feed.addWatch(PeerSelection(), after: start, output: SlowClient(loop, writes))
      }
      let node: JSONValue = ["apiVersion": "v1", "kind": "Node", "metadata": ["name": "a"]]
      try #require(try await server.admin.send(.POST, "/api/v1/nodes", node).status == 201)
      try await eventually { writes.counts.withLock { $0.done >= 100 } }
      let step = PeerBroadcast.bytesPerStep / PeerBroadcast.bytesPerWrite
      #expect(writes.counts.withLock { $0.mostQueued } <= step)
      await feed.shutDown()
    }
  }
}
