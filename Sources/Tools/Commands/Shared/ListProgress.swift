import ClusterReader
import Foundation
import KubernetesClient
import LogTools
import Synchronization

/// Shows on standard error how far the reading of a cluster is.
///
/// A terminal gets one line that is rewritten; a file gets a line every five seconds.
final class ListProgress: Sendable {
  private let isTerminal: Bool = isatty(STDERR_FILENO) == 1
  private let shown: Mutex<ContinuousClock.Instant> = Mutex(.now)

  /// Lists a cluster with the permissions of the client.
  ///
  /// The parameters are those of `ClusterReader`.
  static func read(_ client: HTTPSClient, scope: String?, keepsNewer: Bool) async throws
    -> ListedCluster
  {
    let progress = ListProgress()
    defer { if progress.isTerminal { write("\r\u{1b}[K") } }
    do {
      return try await ClusterReader(client: client, scope: scope, keepsNewer: keepsNewer).read(
        progress: progress.show)
    } catch let error as ClusterReadError {
      throw LogToolError(TerminalText.escaped(error.description))
    }
  }

  @Sendable private func show(resource: String, objects: Int) {
    let isDue = shown.withLock { last in
      guard .now - last >= (isTerminal ? .milliseconds(100) : .seconds(5)) else { return false }
      last = .now
      return true
    }
    guard isDue else { return }
    let line = "Reading: \(objects) objects, now \(TerminalText.escaped(resource).prefix(45))"
    Self.write(isTerminal ? "\r\u{1b}[K" + line : line + "\n")
  }

  private static func write(_ text: String) {
    try? FileHandle.standardError.write(contentsOf: Data(text.utf8))
  }
}
