import ChildProcesses
import ClusterConfiguration
import Foundation
import Supervision

/// Stops a host's processes while a command changes its files; containers keep running.
///
/// The command holds a lock, and `taffrail run` starts the processes again when it is released. So
/// this works under any init system, and a command that is killed does not leave the host stopped.
enum HostPause {
  private static let timeoutSeconds: Int = 90

  /// Runs `body` while none of the host's processes is running.
  static func perform<Value>(home: TaffrailHome, _ body: () async throws -> Value) async throws
    -> Value
  {
    try AtomicFile.createFolder(home.runFolder)
    let request = try FileLock.wait(path: requestPath(home))
    defer { withExtendedLifetime(request) {} }
    let deadline = ContinuousClock.now + .seconds(timeoutSeconds)
    while try !isIdle(home) {
      guard ContinuousClock.now < deadline else {
        throw OperationError(
          "the host's processes did not stop; run `systemctl stop taffrail`, repeat the command, "
            + "and start the service again")
      }
      try await Task.sleep(for: .milliseconds(50))
    }
    if home.supervisor == nil { try await home.stopProcesses(progress: ProgressReport()) }
    return try await body()
  }

  /// Whether a command waits for the processes to stop, or is changing files.
  static func isRequested(_ home: TaffrailHome) -> Bool {
    do { return try FileLock.attempt(path: requestPath(home)) == nil } catch { return false }
  }

  /// Returns the lock that `taffrail run` holds while the host's processes may be running.
  static func lockSession(_ home: TaffrailHome) -> FileLock? {
    try? FileLock.wait(path: sessionPath(home))
  }

  private static func isIdle(_ home: TaffrailHome) throws -> Bool {
    guard try FileLock.attempt(path: sessionPath(home)) != nil else { return false }
    // The `taffrail run` of an earlier build holds no session lock and never pauses.
    return home.supervisor == nil
      || ((try? FileManager.default.contentsOfDirectory(atPath: home.runFolder)) ?? []).allSatisfy {
        !$0.hasSuffix(".pid") || $0 == "supervisor.pid"
          || ProcessIdentity.running(pidFile: "\(home.runFolder)/\($0)") == nil
      }
  }

  private static func requestPath(_ home: TaffrailHome) -> String { "\(home.runFolder)/pause.lock" }
  private static func sessionPath(_ home: TaffrailHome) -> String {
    "\(home.runFolder)/session.lock"
  }
}

extension TaffrailHome {
  /// Stops `taffrail run` and any process that it left running.
  func stopProcesses(progress: ProgressReport) async throws {
    try await ProcessStop(home: self, progress: progress).run(of: "host")
  }
}
