import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Real servers under faults: what their clients and watches saw is linearizable and complete.
@Suite(.needsRunner) struct TortureTests {
  private static var canDropPackets: Bool {
    guard geteuid() == 0,
      ["unshare", "nsenter", "ip", "nft"].allSatisfy(Command.exists)
    else { return false }
    let attempt = try? Command.run([
      "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "nft", "list",
      "tables",
    ])
    return attempt?.status == 0
  }

  private func torture(_ options: [String]) async throws -> ProcessEnd {
    let folder = try TemporaryDirectory()
    let history = folder.path + "/history.jsonl"
    let process = try ServerProcess(
      ["torture", "--history", history] + options, environment: ["TMPDIR": folder.path])
    let end = try await process.ended()
    end.expect("all responses are linearizable and all watch checks passed", status: 0)
    let lines = try String(contentsOfFile: history, encoding: .utf8).split(separator: "\n")
    // It is no success to have done nothing.
    #expect(lines.count { $0.contains("\"input\":") } > 20, "\(end)")
    #expect(lines.count { $0.contains("\"watch\":") } > 20, "\(end)")
    #expect(lines.count { $0.contains("\"fault\":\"over\"") } > 2, "\(end)")
    return end
  }

  @Test(
    .enabled(if: canDropPackets, "dropping packets needs root, unshare, nsenter, ip and nft"))
  func answersAreLinearizableWhileServersAreCutOffKilledAndStopped() async throws {
    let end = try await torture(["--seconds", "25", "--seed", "1", "--api-threads", "8"])
    #expect(!end.output.contains("no network faults"))
  }

  /// Also where nobody is asked for a read. That leases are in force shows in elections: whoever has
  /// promised one waits for its end, though the leader's connection has closed.
  @Test func answersByLeaseAreLinearizableWhileServersAreKilledAndStopped() async throws {
    let end = try await torture(["--seconds", "12", "--seed", "9", "--loopback", "--lease-reads"])
    let kills = try #require(
      end.output.split(separator: "\n").first {
        $0.hasPrefix("killLeader: writes resumed on another server")
      },
      "\(end)")
    let figure = String(kills.split(separator: " ")[7].filter { $0 != "," })
    let milliseconds = try #require(Double(figure), "\(kills)")
    #expect(milliseconds > 200, "\(kills)")
  }

  /// The seed cuts off the leader during slow syncs, and then during long round trips.
  @Test(.enabled(if: canDropPackets, "slow faults need root and namespaces"))
  func leaseReadsAreLinearizableOnSlowDisksAndLinks() async throws {
    let end = try await torture(["--seconds", "15", "--seed", "368", "--slow", "--lease-reads"])
    #expect(end.output.contains(/delayed: [1-9]\d* syncs, [1-9]\d* packets/), "\(end)")
  }

  @Test(.needsEtcd, .enabled(if: canDropPackets, "slow faults need root and namespaces"))
  func theSlowBenchmarkJudgesItsRowsAndRemovesItsFiles() async throws {
    let directory = try TemporaryDirectory()
    let end = try await ServerProcess(
      ["bench", "slow", "--rows", "new-leader,old-failover,five-servers", "--rounds", "1"]
        + ["--old", try TaffrailBinary.path()], environment: ["TMPDIR": directory.path]
    ).completed()
    // The verdicts on times need an idle machine.
    end.expect(
      "SIGSTOP, new / old", "SIGSTOP, one slow of five",
      status: end.output.contains("FAILED: ") ? 1 : 0)
    #expect(end.output.contains(/new-leader +Taffrail +16\/16/), "\(end)")
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
  }

  @Test func answersAreLinearizableWhileServersAreKilledAndStopped() async throws {
    _ = try await torture(["--seconds", "12", "--seed", "2", "--loopback", "--api-threads", "1"])
  }
}
