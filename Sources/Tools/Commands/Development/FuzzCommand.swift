import ArgumentParser
import ClusterTools
import DevelopmentTools
import Foundation

/// `taffrail fuzz-api`: malformed requests from a seed, to a server that is started for it.
struct FuzzCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "fuzz-api",
    abstract: "Send malformed requests to a temporary API server.",
    discussion: """
      The server must reject each request with a 4xx response or by closing the connection, and \
      must not crash or leak memory. The size of each response, and the memory that its request \
      takes, must stay within a fixed multiple of the request. Exits with status 1 if a check fails.
      """,
    shouldDisplay: false)

  @Option(help: "Number of requests.")
  var count = 10_000

  @Option(help: "Random seed; the same seed repeats the run.")
  var seed: UInt64 = 1

  func validate() throws {
    if !(10...100_000_000).contains(count) { throw ValidationError("--count must be 10 to 100000000") }
  }

  func run() async throws { try await Signals.unlessStopped { try await fuzz() } }

  private func fuzz() async throws {
    let folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("taffrail-fuzz-\(getpid())").path
    try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: folder) }
    let outcome = try await FuzzRun(
      binary: BenchCommand.Run.binary, folder: folder, count: count, seed: seed
    ).run { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
    try Task.checkCancellation()
    let statuses = outcome.byStatus.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
    print(
      """
      seed \(seed): \(outcome.requests) requests, \(outcome.connections) broken connections
      responses: \(statuses.joined(separator: ", "))
      memory: \(figure(outcome.megabytesBefore)) MB after 10% of the run, \
      \(figure(outcome.megabytesAfter)) MB at the end
      largest cost of one request: \(outcome.largestResponseBytes) bytes of response, \
      \(figure(Double(outcome.largestMemoryBytes) / 1e6)) MB of memory
      open descriptors: \(outcome.descriptorsBefore), \(outcome.descriptorsAfter)
      """)
    for violation in outcome.violations { print("WRONG: \(violation)") }
    if !outcome.violations.isEmpty { throw ExitCode(1) }
  }
}
