import ClusterConfiguration
import Foundation
import KubernetesClient

/// Waits for a supervised process, and shows the end of its log if the wait fails.
public struct ReadinessWait: Sendable {
  private static let pollInterval: Duration = .milliseconds(100)

  private let home: TaffrailHome
  private let process: String

  /// - Parameters:
  ///   - process: The name of the process, such as `server-1`.
  ///   - home: The data directory with its log.
  public init(for process: String, in home: TaffrailHome) {
    self.process = process
    self.home = home
  }

  /// Polls until `pending` returns nil.
  ///
  /// - Parameters:
  ///   - pending: Returns or throws the reason to keep waiting.
  ///   - failure: Gets that reason and the time spent, and returns an error message to give up.
  /// - Throws: `OperationError` with that message and the log.
  public func run(
    pending: () async throws -> String?, failure: (String, Duration) throws -> String?
  ) async throws {
    let start = ContinuousClock.now
    while true {
      let reason: String
      do {
        guard let current = try await pending() else { return }
        reason = current
      } catch {
        reason = "\(error)"
      }
      if let message = try failure(reason, .now - start) { throw OperationError(withLog(message)) }
      try await Task.sleep(for: Self.pollInterval)
    }
  }

  private func withLog(_ message: String) -> String {
    let path = home.logFile(process)
    guard let tail = LogRotation.tail(path, lines: 8) else {
      // The process did not start. On a host, the supervisor logs to the journal.
      let supervisor = home.logFile("supervisor")
      return message + (access(supervisor, F_OK) == 0 ? "; see \(supervisor)" : "")
    }
    return "\(message). Last lines of \(path):\n\(tail)"
  }
}

extension HTTPSClient {
  /// Returns nil if the API server's `/readyz` succeeds.
  public func notReadyReason() async throws -> String? {
    let status = try await raw(method: "GET", path: "/readyz").status
    return status == 200 ? nil : "/readyz returned \(status)"
  }
}
