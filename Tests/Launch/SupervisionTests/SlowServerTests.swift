import ClusterConfiguration
import Testing

@testable import Supervision

@Suite struct SlowServerTests {
  private static let servers: [HostPort] = (1...2).map { HostPort(host: "192.0.2.\($0)", port: 1) }

  /// Runs one poll whose response takes `latency`, with the reports of a `SilenceTimer`.
  ///
  /// - Returns: The servers that lose their connections, and the number of silent checks.
  @discardableResult
  private func poll(_ table: inout BackendTable, _ index: Int, latency: Int64, reads: Int = 0)
    -> (closed: Set<Int>, silent: Int)
  {
    var (closed, silent, due) = (Set<Int>(), 0, table.timeout(index))
    while due < min(latency, ServerLatency.maximum) {
      silent += 1
      closed.formUnion(table.checked(index, .silent, milliseconds: .max, reads: reads * silent))
      due += 400 + table.timeout(index)
    }
    let result: BackendTable.CheckResult = latency > ServerLatency.maximum ? .silent : .ready
    closed.formUnion(table.checked(index, result, milliseconds: latency))
    return (closed, silent)
  }

  private func table(latencies: [Int64], preferred: Int? = nil) -> BackendTable {
    var table = BackendTable(
      Self.servers, preferred: preferred.map { Self.servers[$0] }, affinity: 7)
    for _ in 0..<8 {
      for (index, latency) in latencies.enumerated() { poll(&table, index, latency: latency) }
    }
    return table
  }

  @Test(arguments: [1_000, 3_000, 9_000] as [Int64])
  func equallySlowServersKeepTheirConnectionsAndBecomeReady(latency: Int64) {
    var table = table(latencies: [5, 5])
    for round in 0..<8 {
      for index in 0..<2 {
        // The other server's check is overdue at the same time.
        if round == 0, index == 0 { _ = table.checked(1, .silent) }
        let result = poll(&table, index, latency: latency)
        #expect(result.closed.isEmpty)
        #expect(round < 2 || result.silent == 0)
      }
    }
    #expect(table.timeout(0) == 2 * latency)
    #expect(table.timeout(0, isNewConnection: true) == 4 * latency)
    #expect(!table.isSlow(0) && !table.isSlow(1))
    for _ in 0..<16 { poll(&table, 0, latency: 5) }
    #expect(table.timeout(0) == 500)
  }

  @Test(arguments: [0, 1], [false, true])
  func aFasterServerComesFirstUntilTheSlowOneRecovers(slow: Int, isLocal: Bool) {
    let preferred = isLocal ? slow : nil
    var healthy = table(latencies: [5, 5], preferred: preferred)
    var table = table(latencies: slow == 0 ? [1_000, 5] : [5, 1_000], preferred: preferred)
    #expect(table.order(nowMilliseconds: 0) == [1 - slow, slow])
    #expect([slow, 1 - slow].map { table.duty($0, nowMilliseconds: 0) } == [.poll, .watch])
    #expect(!table.isOnStandby(1 - slow))
    var alone = table
    _ = alone.checked(1 - slow, .notReady)
    #expect(alone.order(nowMilliseconds: 0).first == slow)
    #expect(alone.duty(slow, nowMilliseconds: 0) == .watch)
    for _ in 0..<3 { poll(&table, slow, latency: 5) }
    #expect(table.order(nowMilliseconds: 0) == healthy.order(nowMilliseconds: 0))
  }

  @Test func oneStallChangesNoOrderAndIsSoonForgotten() {
    var table = table(latencies: [5, 5], preferred: 0)
    poll(&table, 0, latency: 15_000)
    #expect(table.order(nowMilliseconds: 0) == [0, 1])
    #expect(table.timeout(0) == 1_000)
    for _ in 0..<3 { poll(&table, 0, latency: 5) }
    #expect(table.timeout(0) == 500)
  }

  @Test func punctualHeartbeatsDoNotHideTheDistance() {
    var table = table(latencies: [1_000, 5])
    for _ in 0..<16 { _ = table.checked(0, .ready, source: .watch) }
    #expect(table.timeout(0) == 500)
    #expect(table.isSlow(0))
  }

  @Test(
    arguments: [(5, 5, true), (1_000, 1_000, true), (6_000, 5, true), (5, 1_000, false)]
      as [(Int64, Int64, Bool)])
  func aMuteServerIsLeftForOneThatIsNoSlower(own: Int64, other: Int64, isLeft: Bool) {
    var table = table(latencies: [own, other])
    let closed = (1...BackendTable.hungAfterChecks).flatMap { _ in table.checked(0, .silent) }
    #expect(closed == (isLeft ? [0] : []))
  }

  @Test(arguments: [(2_000, false), (14_000, false), (21_000, true)] as [(Int64, Bool)])
  func aServerThatStillSendsKeepsItsConnections(latency: Int64, isGivenUp: Bool) {
    var table = table(latencies: [5, 5])
    #expect(poll(&table, 0, latency: latency, reads: 1).closed == (isGivenUp ? [0] : []))
  }

  @Test func aRestartedServerGetsTheShortTimeout() {
    var table = table(latencies: [9_000, 5])
    _ = table.checked(0, .refused)
    #expect(table.timeout(0, isNewConnection: true) == 500)
  }
}
