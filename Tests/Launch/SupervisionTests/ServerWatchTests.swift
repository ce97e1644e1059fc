import ClusterConfiguration
import Testing

@testable import Supervision

@Suite struct ServerWatchTests {
  private static let servers: [HostPort] = (1...3).map { HostPort(host: "192.0.2.\($0)", port: 1) }

  private func heartbeat(isReady: Bool = true, interval: Int = 500, peers: [Int] = [])
    -> ServerHeartbeat
  {
    ServerHeartbeat(
      isReady: isReady, intervalMilliseconds: interval, peers: peers.map { Self.servers[$0] })
  }

  /// Returns the results of a watch whose heartbeats have these times and readiness.
  private func transcript(_ arrivals: [Int64: Bool], interval: Int = 500, timeout: Int64 = 500)
    -> [String]
  {
    var monitor = HeartbeatMonitor(now: 0, timeout: timeout)
    var lines: [String] = []
    for now in stride(from: Int64(0), to: 60_000, by: 100) where !monitor.isLost {
      if let isReady = arrivals[now],
        let delay = monitor.receive(
          heartbeat(isReady: isReady, interval: interval), now: now, timeout: timeout)
      {
        lines.append("\(now) \(isReady ? "ready" : "unready") +\(delay)")
      }
      if monitor.expire(now: now, timeout: timeout) { lines.append("\(now) silent") }
    }
    return lines
  }

  private func healthyTable(affinity: UInt64 = 7) -> (BackendTable, order: [Int]) {
    var table = BackendTable(Self.servers, requiresInspection: true, affinity: affinity)
    for index in 0..<3 {
      _ = table.inspected(index, .member)
      _ = table.checked(index, .ready)
    }
    let order = table.order(nowMilliseconds: 0)
    return (table, order)
  }

  @Test func silenceIsReportedWhenPollingWouldReportIt() {
    #expect(
      transcript([0: true]).starts(with: [
        "0 ready +0", "1000 silent", "1900 silent", "2800 silent",
      ]))
    #expect(
      transcript([0: true], interval: 10_000, timeout: 3_000)
        .starts(with: ["0 ready +0", "13000 silent", "16400 silent", "19800 silent"]))
    #expect(transcript([:]).first == "1000 silent")
  }

  @Test func aSilentWatchIsKeptAsLongAsAPoll() {
    #expect(transcript([:]).last == "20800 silent")
    #expect(transcript([0: true, 20_000: true]).contains("20000 ready +19500"))
    #expect(transcript([0: true, 21_000: true]).last == "20800 silent")
  }

  @Test func onlyReadinessCountsWhenItComesLate() {
    #expect(
      transcript([0: true, 1_200: true, 1_700: false, 2_800: false]).prefix(7) == [
        "0 ready +0", "1000 silent", "1200 ready +700", "1700 unready +0", "2700 silent",
        "3600 silent", "4500 silent",
      ])
  }

  @Test func aHostWatchesTheServersThatItUsesAndPollsUnreportedOnes() {
    var (table, order) = healthyTable()
    func duties(at now: Int64 = 0) -> [BackendTable.Duty] {
      order.map { table.duty($0, nowMilliseconds: now) }
    }
    #expect(duties() == [.watch, .poll, .poll])
    table.heard(order[0], heartbeat(peers: [order[1]]), nowMilliseconds: 0)
    #expect(duties() == [.watch, .rest, .poll])
    table.heard(order[0], heartbeat(peers: [order[1], order[2]]), nowMilliseconds: 0)
    #expect(duties() == [.watch, .rest, .rest])
    #expect(duties(at: 2_000) == [.watch, .poll, .poll])
    table.connected(order[2])
    #expect(duties() == [.watch, .rest, .watch])
    table.closed(order[2])
    // A killed server costs the others one connection for each of its hosts.
    _ = table.checked(order[0], .refused)
    #expect(duties() == [.poll, .watch, .rest])
    _ = table.inspected(order[2], .foreign)
    #expect(duties() == [.poll, .watch, .poll])
  }

  @Test func aHungServerIsLeftOnlyForOneThatTheHostHasChecked() {
    var (table, order) = healthyTable()
    table.heard(order[0], heartbeat(peers: [order[1], order[2]]), nowMilliseconds: 0)
    for index in order[1...] { _ = table.checked(index, .ready, milliseconds: .max, source: .rest) }
    for duty in [BackendTable.Duty.rest, .poll, .poll] {
      #expect(table.checked(order[0], .silent) == [])
      #expect(table.duty(order[2], nowMilliseconds: 0) == duty)
    }
    #expect(table.checked(order[2], .ready) == [order[0]])
  }

  @Test(arguments: [(3, BackendTable.Duty.watch), (3_000, .rest)])
  func inALargeClusterOneLateHeartbeatStartsNoOtherWatch(hosts: Int, duty: BackendTable.Duty) {
    var (table, order) = healthyTable()
    table.usualTimeout = PollingPace(hosts: hosts).timeout(HealthCheck.timeoutMilliseconds)
    table.heard(order[0], heartbeat(peers: [order[1], order[2]]), nowMilliseconds: 0)
    for expected in [duty, .watch] {
      _ = table.checked(order[0], .silent)
      #expect(table.duty(order[1], nowMilliseconds: 0) == expected)
    }
  }

  @Test func eachHostKeepsToOneServerAndTheHostsSpreadEvenly() {
    var counts: [[Int]: Int] = [:]
    for seed in UInt64(0)..<1_200 {
      var (table, order) = healthyTable(affinity: seed)
      table.connected(order[0])
      #expect(table.order(nowMilliseconds: 0) == order)
      counts[order, default: 0] += 1
    }
    #expect(counts.count == 6 && counts.values.allSatisfy((160...240).contains))
  }

  @Test func failedWatchesBackOffUntilTheServerRestarts() {
    var backoff = WatchBackoff()
    let waits = (Array(repeating: false, count: 7) + [true]).map { hadHeartbeat in
      backoff.ended(hadHeartbeat: hadHeartbeat)
      return (1...100).first { _ in
        backoff.checked(.ready)
        return backoff.allowsWatch
      }
    }
    #expect(waits == [2, 4, 8, 16, 32, 64, 64, 1])
    backoff.ended(hadHeartbeat: false)
    backoff.checked(.refused)
    #expect(backoff.allowsWatch)
  }
}
