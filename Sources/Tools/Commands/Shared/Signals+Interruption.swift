import ArgumentParser
import Foundation

extension Signals {
  private static let interruptedStatus: Int32 = 130
  private static let cleanupTime: Duration = .seconds(30)

  /// Runs work that has a result, such as a benchmark. SIGTERM and SIGINT cancel it, so that it
  /// stops its processes and removes its files, and the command then fails.
  static func unlessStopped(_ work: @escaping @Sendable () async throws -> Void) async throws {
    let task = Task { try await work() }
    Task.detached {
      await waitForStop()
      task.cancel()
      try? await Task.sleep(for: cleanupTime)
      LogOutput.note("interrupted; the cleanup timed out, so check for remaining processes")
      exit(interruptedStatus)
    }
    let result = await task.result
    guard task.isCancelled else { return try result.get() }
    LogOutput.note("interrupted; the run is incomplete")
    throw ExitCode(interruptedStatus)
  }
}
