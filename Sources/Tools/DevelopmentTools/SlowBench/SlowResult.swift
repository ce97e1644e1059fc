import ClusterTools

/// The measurements of one scenario on both stores, and their verdict. Pure.
public struct SlowResult: Sendable {
  struct Measurement: Sendable {
    /// The latency of each successful write.
    var writes: [Duration] = []
    /// The number of writes and reads, and of those that succeeded.
    var requests: Int = 0
    var successes: Int = 0
    /// The time that each Deployment took to get its pods.
    var deployments: [Duration] = []
    /// The terms that began under the fault before the kill, and after it.
    var electionsBeforeKill: Int64?
    var electionsAfterKill: Int64?
    /// From the kill to the first acknowledged write.
    var failover: Duration?
    var errors: [String] = []
  }

  public static let header: [String] = [
    "ROW", "STORE", "REQUESTS", "WRITE", "PODS", "ELECTIONS", "FAILOVER", "LIMIT", "WORKS",
  ]
  private static let maximumElections: Int64 = 3

  var scenario: SlowScenario
  var taffrail: Measurement
  var etcd: Measurement

  private var failoverLimit: Duration { etcd.failover.map { $0 * 2 } ?? .seconds(15) }

  /// One sentence for each requirement that Taffrail misses.
  public var failures: [String] {
    var failures = taffrail.errors
    if let elections = taffrail.electionsAfterKill, elections > Self.maximumElections {
      failures.append("the kill cost \(elections) elections")
    }
    if let failover = taffrail.failover, failover > failoverLimit {
      failures.append("the first write after the kill took \(Self.text(failover))")
    }
    return failures.map { "\(scenario.name): \($0)" }
  }

  /// Taffrail's line of the table, and etcd's.
  public var cells: [[String]] {
    let limit = scenario.killsLeader ? Self.text(failoverLimit) : "-"
    return [
      [scenario.name, "Taffrail"] + cells(of: taffrail) + [limit, failures.isEmpty ? "yes" : "NO"],
      ["", "etcd"] + cells(of: etcd) + ["", ""],
    ]
  }

  private func cells(of measurement: Measurement) -> [String] {
    let writes = measurement.writes.sorted()
    let elections = [measurement.electionsBeforeKill, measurement.electionsAfterKill]
    return [
      "\(measurement.successes)/\(measurement.requests)",
      Self.text(writes.dropFirst(writes.count / 2).first), Self.text(measurement.deployments.max()),
      elections.map { $0.map { String($0) } ?? "-" }.joined(separator: " + "),
      scenario.killsLeader && measurement.failover == nil
        ? "fails" : Self.text(measurement.failover),
    ]
  }

  private static func text(_ time: Duration?) -> String {
    guard let time else { return "-" }
    return time < .seconds(1)
      ? "\(figure(time / .milliseconds(1))) ms" : "\(figure(time / .seconds(1))) s"
  }
}
