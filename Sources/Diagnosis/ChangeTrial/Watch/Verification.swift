import ChangePlan
import ChildProcesses
import Foundation
import KubernetesClient
import PastCluster

/// The command of `--verify`. It reaches the cluster directly, so its writes are never undone.
public struct Verification: Sendable {
  struct Run: Sendable {
    var start: ContinuousClock.Instant
    var duration: Duration
    /// The way in which it failed; nil if it passed.
    var failure: String?
    /// The end of a failed run's output.
    var output: [String] = []
  }

  private static let shownBytes: UInt64 = 4_096
  private static let shownLines: Int = 10

  private let command: [String]
  private let selection: (paths: [String], context: String)?

  /// - Parameters:
  ///   - line: The path of a program, or a line for `sh`.
  ///   - cluster: Becomes the current context of the command.
  public init(_ line: String, cluster: KubeConfiguration) {
    let isProgram = line.contains("/") && FileManager.default.isExecutableFile(atPath: line)
    command = isProgram ? ["sh", "-c", "\"$0\"", line] : ["sh", "-c", line]
    selection = cluster.selection
  }

  func run(limit: Duration) async throws -> Run {
    let directory = try PrivateDirectory.create("taffrail-verify")
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let (start, log) = (ContinuousClock.now, directory + "/output")
    let process = try ChildProcess.start(
      command,
      ChildProcess.Options(
        output: .appended(toFile: log), environment: try environment(in: directory),
        hasOwnSession: true))
    while process.isRunning, .now - start < limit, !Task.isCancelled {
      try? await Task.sleep(for: .milliseconds(20))
    }
    let exit = process.isRunning ? nil : process.wait()
    await ConfinedCommand.endGroup(of: process)
    try Task.checkCancellation()
    var run = Run(start: start, duration: .now - start)
    guard exit != .exited(0) else { return run }
    run.failure = exit?.description ?? "did not finish within \(limit.components.seconds) s"
    run.output = Self.tail(of: log)
    return run
  }

  /// The first file that names a current context decides it.
  private func environment(in directory: String) throws -> [String: String] {
    guard let (paths, context) = selection else { return [:] }
    var files = paths.map { URL(fileURLWithPath: $0).path }
    if (try? KubeConfiguration.load(paths: paths))?.selection?.context != context {
      let overlay = ["apiVersion": "v1", "kind": "Config", "current-context": context]
      files.insert(directory + "/context", at: 0)
      try AtomicFile.write(bytes: Array(JSONEncoder().encode(overlay)), to: files[0], mode: 0o600)
    }
    return ["KUBECONFIG": files.joined(separator: ":")]
  }

  private static func tail(of path: String) -> [String] {
    guard let file = FileHandle(forReadingAtPath: path), let size = try? file.seekToEnd(),
      (try? file.seek(toOffset: size - min(size, shownBytes))) != nil,
      let bytes = try? file.read(upToCount: Int(shownBytes))
    else { return [] }
    return String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
      .suffix(shownLines).map(String.init)
  }
}
