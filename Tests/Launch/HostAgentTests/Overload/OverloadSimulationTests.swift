import Foundation
import Supervision
import Testing

@Suite struct OverloadSimulationTests {
  /// Three servers and their workers.
  private final class Cluster {
    let clock: ModelClock
    let servers: [ModelServer]
    let hosts: [ModelHost]
    private let census: ModelHost.Census = ModelHost.Census()

    init(hosts count: Int, headroom: Double, seed: UInt64) {
      let (clock, census) = (ModelClock(seed: seed), census)
      let servers = (1...3).map {
        ModelServer(
          number: $0, clock: clock, headroom: headroom, hosts: count)
      }
      (self.clock, self.servers) = (clock, servers)
      hosts = (0..<count).map {
        ModelHost(
          number: $0, clock: clock, servers: servers, pace: PollingPace(hosts: count),
          census: census)
      }
    }

    deinit {
      clock.stop()
      for server in servers { server.stop() }
    }

    private var handshakes: Int { servers.reduce(0) { $0 + $1.handshakes } }

    func run(seconds: Int) {
      for _ in 0..<Int64(seconds) * 1_000 / ModelClock.step {
        clock.advance()
        for server in servers { server.run(nodes: census.connectedKubelets) }
      }
    }

    func kill(_ index: Int) {
      servers[index].setDown(true)
      for host in hosts { host.closeConnections(to: index) }
    }

    /// Runs until every host has settled, no server lags, and under 5% of the hosts connect in ten
    /// seconds. Nil if that takes over ten minutes.
    func settle() -> (seconds: Int, handshakesPerHost: Int)? {
      let first = handshakes
      for seconds in stride(from: 10, through: 600, by: 10) {
        let before = handshakes
        run(seconds: 10)
        if handshakes - before <= hosts.count / 20,
          servers.allSatisfy({ $0.isDown || $0.lag < 500 }), hosts.allSatisfy(\.isSettled)
        {
          return (seconds, (handshakes - first) / hosts.count)
        }
      }
      return nil
    }
  }

  /// The small sizes are the edges of `PollingPace`. The largest size takes minutes.
  private static let sizes: [Int] =
    [10, 20, 25, 26, 50, 75, 100, 150, 200, 2_000]
    + (ProcessInfo.processInfo.environment["TAFFRAIL_TEST_EVERY_CASE"] == nil ? [] : [20_000])

  /// The servers have twice the CPU that they need at rest.
  @Test(arguments: sizes) func everyBurstEnds(hosts: Int) throws {
    let cluster = Cluster(hosts: hosts, headroom: 2, seed: 1)
    func requireEnd(of burst: String) throws {
      let end = try #require(cluster.settle(), "the burst after \(burst) does not end")
      #expect(end.handshakesPerHost <= 20, "\(burst), which ends after \(end.seconds) s")
    }
    for host in cluster.hosts { host.boot() }
    try requireEnd(of: "the boot of all hosts")

    for server in cluster.servers { server.isPaused = true }
    cluster.run(seconds: 20)
    for server in cluster.servers { server.isPaused = false }
    try requireEnd(of: "a pause of all servers")

    cluster.kill(0)
    try requireEnd(of: "the loss of a server")

    for index in 1...2 { cluster.kill(index) }
    cluster.run(seconds: 30)
    for server in cluster.servers { server.setDown(false) }
    try requireEnd(of: "a restart of all servers")
  }

  @Test func serversThatCannotCarryTheirHostsNeverSettle() {
    let cluster = Cluster(hosts: 200, headroom: 0.7, seed: 1)
    for host in cluster.hosts { host.boot() }
    #expect(cluster.settle() == nil)
  }
}
