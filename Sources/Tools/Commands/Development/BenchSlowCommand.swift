import ArgumentParser
import DevelopmentTools
import Foundation
import LogTools

/// `taffrail bench slow`.
struct BenchSlowCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "slow",
    abstract: "Compare Taffrail with etcd on slow disks and links, with a leader kill.",
    discussion: """
      Needs root and etcd. The sync rows add 2 s to each sync, the delay rows have round trips of \
      1 s, and bandwidth has 5 Mbit/s and writes of 0.9 MB. In each, all writes and reads must \
      succeed, a Deployment must get its pods, and the kill may cost three elections. The first \
      write after it may take twice etcd's time, or 15 s where etcd fails. old-leader and \
      new-leader mix two builds. five-servers compares the failover with and without a slow disk, \
      and old-failover that of two builds; the limit is 1.5 times. Exits with 1 if a row fails.

      The table has the median write, the slowest Deployment, and the elections before and after \
      the kill.
      """)

  @Option(
    help: "Comma-separated rows (default: all): \(SlowBench.allRows.joined(separator: ", ")).")
  var rows: String?
  @Option(help: "Executable to measure (default: this one).")
  var binary: String?
  @Option(help: "The previous release's executable. Without it, the rows that need it are skipped.")
  var old: String?
  @Option(help: "Number of rows that run at once.")
  var jobs: Int = 5
  @Option(help: "Number of failovers in each median of five-servers and old-failover.")
  var rounds: Int = 11
  /// Set for the process that has namespaces of its own.
  @Flag(help: .hidden)
  var isolated: Bool = false

  private var selected: [String] {
    rows?.components(separatedBy: ",")
      ?? SlowBench.allRows.filter { old != nil || !SlowBench.rowsWithOldBinary.contains($0) }
  }

  func validate() throws {
    guard (1...16).contains(jobs), (1...100).contains(rounds) else {
      throw ValidationError("--jobs must be 1 to 16, and --rounds 1 to 100")
    }
    if let row = selected.first(where: { !SlowBench.allRows.contains($0) }) {
      throw ValidationError("unknown row \(row.debugDescription); --help lists the rows")
    }
    if old == nil, let row = selected.first(where: SlowBench.rowsWithOldBinary.contains) {
      throw ValidationError("the row \(row) needs --old with the previous release's executable")
    }
    for case let path? in [binary, old] where !FileManager.default.isExecutableFile(atPath: path) {
      throw ValidationError("\(path) is not an executable; pass the path of a taffrail build")
    }
  }

  func run() async throws { try await Signals.unlessStopped { try await measure() } }

  private func measure() async throws {
    guard isolated else {
      if let reason = PrivateNamespaces.obstacle {
        throw ValidationError("cannot slow disks and links: \(reason)")
      }
      throw ExitCode(try await PrivateNamespaces.rerun())
    }
    let directory = try PrivateNamespaces.makeDirectory()
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let new = binary.map { URL(fileURLWithPath: $0).path } ?? BenchCommand.Run.binary
    var bench = SlowBench(
      binary: new, oldBinary: old.map { URL(fileURLWithPath: $0).path } ?? new, directory: directory
    ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
    (bench.rows, bench.jobs, bench.rounds) = (selected, jobs, rounds)
    let outcome = try await bench.run()
    for (header, rows) in [
      (SlowResult.header, outcome.results.flatMap(\.cells)),
      (BenchTarget.header, outcome.targets.map(\.cells)),
    ] where !rows.isEmpty {
      print(ColumnText.render(header: header, rows: rows) + "\n")
    }
    for failure in outcome.failures { print("FAILED: \(failure)") }
    guard outcome.failures.isEmpty else { throw ExitCode(1) }
    print("passed: \(selected.joined(separator: ", "))")
  }
}
