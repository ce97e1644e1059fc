import ArgumentParser
import Foundation

extension Signals {
  private static let interruptedStatus: Int32 = 130
  private static let cleanupTime: Duration = .seconds(30)

  /// Starts a task that SIGTERM and SIGINT cancel, however early they arrive.
  static func interruptibleTask(
    _ work: @escaping @Sendable () async throws -> Void,
    afterCancelling: @escaping @Sendable () async -> Void = {}
  ) async -> Task<Void, any Error> {
    let stop = await listen()
    let task = Task { try await work() }
    Task.detached {
      _ = await stop.value
      task.cancel()
      await afterCancelling()
    }
    return task
  }

  /// Treats a closed terminal as SIGTERM, except under nohup.
  static func stopOnHangup() {
    if let ignored = signal(SIGHUP, { _ in kill(getpid(), SIGTERM) }) { signal(SIGHUP, ignored) }
  }

  /// Runs work that has a result, such as a benchmark. A stop or a hangup cancels it, so that it
  /// stops its processes and removes its files, and the command then fails.
  static func unlessStopped(_ work: @escaping @Sendable () async throws -> Void) async throws {
    stopOnHangup()
    let task = await interruptibleTask(work) {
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
