import KubernetesClient
import KubernetesCore

/// Tests the source on a connection of its own, which slow lists do not delay.
///
/// Concurrent callers share one request, because a proxy may cut hundreds of watches at once.
actor SourceProbe {
  private let client: HTTPSClient
  private var running: Task<UInt64, any Error>?

  init(_ configuration: KubeConfiguration) throws {
    // A server that restarts listens again within a second, possibly on a restored store.
    client = try HTTPSClient(
      configuration: configuration,
      options: .init(
        userAgent: Recorder.userAgent, requestTimeoutSeconds: 20, retryBudgetMilliseconds: 1),
      rules: .clientGo(retries: 0))
  }

  /// Returns the time at which the request began, in Unix milliseconds.
  ///
  /// - Throws: Unless the server responds and accepts the credentials.
  @discardableResult
  func confirm() async throws -> UInt64 {
    while true {
      try Task.checkCancellation()
      let task = running ?? Task { try await request() }
      running = task
      do {
        return try await withTaskCancellationHandler {
          try await task.value
        } onCancel: {
          task.cancel()
        }
      } catch is CancellationError {
        // The cancelled caller may be another one.
        continue
      }
    }
  }

  private func request() async throws -> UInt64 {
    defer { running = nil }
    let start = unixTime()
    do { _ = try await client.read(path: "/api") } catch let status as APIStatus {
      guard status.code == 403 || status.code == 429 else { throw status }
    }
    return start
  }
}
