import ChildProcesses
import Foundation
import PastCluster
import UserText

/// The files or the command of `plan` and `try`.
public struct ProposedChange: Sendable {
  public enum Content: Sendable {
    case manifests(PlanManifests)
    case command([String], contexts: ForkContexts, isolation: Isolation)
  }

  public var content: Content
  /// The value of `-n`.
  public var namespace: String?
  /// The standard input of a command. A file's descriptor is rewound for each run.
  public var input: ChildProcess.Stream = .inherited

  public init(_ content: Content, namespace: String?) {
    (self.content, self.namespace) = (content, namespace)
  }

  /// Gives each run of a command the same standard input.
  ///
  /// It is read only if an argument names it, because the pipe of a CI job may never end.
  public mutating func makeInputRepeatable() throws {
    guard case .command(let command, _, _) = content else { return }
    let words = command.flatMap { $0.split { $0.isWhitespace || "=;'\"".contains($0) } }
    input = .none
    guard words.contains(where: { $0 == "-" || $0 == "-f-" || $0 == "/dev/stdin" }) else { return }
    // A script can give its own input to the program that reads `-`.
    guard !command.contains(where: { $0.contains(/\||<|\n/) }) else { return }
    let directory = try PrivateDirectory.create("taffrail-input")
    defer { try? FileManager.default.removeItem(atPath: directory) }
    try AtomicFile.write(
      bytes: UserText.bytes(at: "/dev/stdin"), to: directory + "/in", mode: 0o600)
    input = .descriptor(open(directory + "/in", O_RDONLY | O_CLOEXEC))
  }

  /// Nil for manifests.
  public var isolation: Isolation? {
    guard case .command(_, _, let isolation) = content else { return nil }
    return isolation
  }
}
