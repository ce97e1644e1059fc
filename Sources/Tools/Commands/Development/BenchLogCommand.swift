import ArgumentParser
import DevelopmentTools
import Foundation
import JSONDocument
import LogTools

/// `taffrail bench log`.
struct BenchLogCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "log",
    abstract: "Measure why, log blame and log at for one object on a short and a long history.",
    discussion: """
      Times whole commands, through the history API of a standalone server and on its stopped data \
      directory. Reports medians and the ratio between the two histories.
      """)

  @Option(help: "Number of events in the short history; the long one has ten times as many.")
  var events: Int = 100_000
  @Option(help: "Number of runs per command.")
  var runs: Int = 15
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (100...500_000).contains(events), (1...1_000).contains(runs) else {
      throw ValidationError("--events must be 100 to 500000, --runs 1 to 1000")
    }
  }

  func run() async throws {
    try await Signals.unlessStopped {
      var bench = LogBench(
        binary: BenchCommand.Run.binary,
        directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())",
        progress: { LogOutput.note("  \($0)") })
      (bench.shortEvents, bench.longEvents, bench.runs) = (events, events * 10, runs)
      let report = try await bench.run()
      let table = report.table()
      print(ColumnText.render(header: table.header, rows: table.rows), terminator: "")
      guard let json else { return }
      try (report.json.text + "\n").write(toFile: json, atomically: true, encoding: .utf8)
    }
  }
}
