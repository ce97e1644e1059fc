import ChildProcesses
import Foundation

/// Serializes changes to the host's network across clusters and processes.
enum HostLock {
  /// Runs `body` while holding the lock file, which exists only during that time.
  static func holding<Value: Sendable>(_ path: String, _ body: () async throws -> Value)
    async throws -> Value
  {
    let descriptor = try await OwnThread.value { try acquire(path) }
    defer {
      unlink(path)
      flock(descriptor, LOCK_UN)
      close(descriptor)
    }
    return try await body()
  }

  private static func acquire(_ path: String) throws -> Int32 {
    while true {
      let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
      guard descriptor >= 0 else { throw failure(path, errno) }
      var status = stat()
      let code = flock(descriptor, LOCK_EX) == 0 && fstat(descriptor, &status) == 0 ? 0 : errno
      // The previous holder unlinks the file; a lock on that one excludes no newcomer.
      if code == 0, status.st_nlink > 0 { return descriptor }
      close(descriptor)
      if code != 0, code != EINTR { throw failure(path, code) }
    }
  }

  private static func failure(_ path: String, _ code: Int32) -> CommandError {
    CommandError(
      command: Command(["flock", path]), status: 1, output: String(cString: strerror(code)))
  }
}
