import Keyspace
import NIOCore
import NIOEmbedded
import Raft
import TestSupport
import Testing

@testable import EventStore

/// Request deadlines, resends and measurements beside slow disks and links.
@Suite struct SlowReplicaTests {
  /// The deadline of `Cores` is 100 ticks.
  @Test(arguments: [(syncMilliseconds: 0, ticks: 100), (500, 400), (60_000, 600)])
  func withoutALeaderTheDeadlineFollowsTheSyncTime(syncMilliseconds: Int, ticks: Int) {
    var cores = Cores()
    cores.unreachable = [1, 3]
    cores.input(2) { core in
      core.synced(batches: 0, milliseconds: syncMilliseconds)
      core.readBarrier(id: 1)
    }
    cores.tick(ticks - 1)
    #expect(cores.barriers[2, default: []].isEmpty)
    cores.tick(1)
    #expect(cores.barriers[2]?.map(\.id) == [1])
  }

  @Test func aWriteThatWaitsForADiskIsAppendedOnceAndThenNamesTheDisk() throws {
    var cores = Cores(1...1)
    cores.elect(1)
    var core = try #require(cores.cores[1])
    core.propose(id: 1, transaction: put("a", "1"))
    var (appended, ticks) = (0, 0)
    var completions: [ReplicaActions.Completion] = []
    while completions.isEmpty, ticks < 1_000 {
      let actions = core.takeActions()
      appended += actions.persist?.entries.count ?? 0
      completions = actions.completions
      core.tick()
      ticks += 1
    }
    #expect(appended == 1)
    #expect((101...200).contains(ticks))
    guard case .failure(.unavailable(let reason))? = completions.first?.result else {
      Issue.record("\(completions)")
      return
    }
    #expect(reason.contains("the disk of replica 1 has not completed a sync"))
  }

  @Test func everyReplicaLearnsASlowDiskAtOnceAndForgetsADeadPeer() {
    var cores = Cores()
    cores.elect(1)
    cores.input(3) { $0.synced(batches: 0, milliseconds: 700) }
    cores.tick(1)
    for id in ReplicaID(1)...2 {
      #expect(cores.cores[id]?.probes.measurements[3]?.report.sync == 700)
    }
    cores.unreachable = [3]
    cores.tick(PeerProbes.expiryTicks + PeerProbes.intervalTicks)
    #expect(cores.cores[1]?.probes.measurements.keys.sorted() == [2])
  }

  @Test func anIdleReplicaForgetsASlowSync() {
    var cores = Cores(1...1)
    cores.elect(1)
    cores.input(1) { $0.synced(batches: 0, milliseconds: 400) }
    cores.tick(1_000)
    #expect(cores.cores[1]?.syncMilliseconds == 400)
    cores.tick(5_000)
    #expect(cores.cores[1]?.syncMilliseconds == 168)
  }

  @Test func probesCrossRealConnections() async throws {
    let cluster = try TestCluster()
    for replica in try await cluster.startAll() {
      try await eventually("round trips to both peers") {
        let peers = await replica.status()?.peers ?? []
        return peers.count { $0.roundTripMilliseconds != nil && $0.syncMilliseconds != nil } == 2
      }
    }
    await cluster.shutdown()
  }

  private final class PartialFrameCounter: ChannelInboundHandler {
    typealias InboundIn = PeerFrame
    var count: Int = 0

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
      if event is PeerFrameHandler.PartialFrame { count += 1 }
    }
  }

  @Test(arguments: [(pause: 1, reports: 0), (30, 4)])
  func onlyAFrameThatArrivesSlowlyIsReportedInParts(pause: Int, reports: Int) throws {
    let counter = PartialFrameCounter()
    let channel = EmbeddedChannel(handlers: [PeerFrameHandler(), counter])
    var stream = ByteBuffer()
    PeerFrame.messages([.propose([[UInt8](repeating: 7, count: 950)])]).encode(into: &stream)
    while let part = stream.readSlice(length: min(100, stream.readableBytes)),
      part.readableBytes > 0
    {
      try channel.writeInbound(part)
      channel.embeddedEventLoop.advanceTime(by: .milliseconds(Int64(pause)))
    }
    #expect(counter.count == reports)
    _ = try channel.finish()
  }
}
