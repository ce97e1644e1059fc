import Foundation

/// After a failed sync the system may go on showing what it could not write, as if it were on the disk, and
/// say no word of it at the next sync. A replica that starts then would vouch for what the next loss of
/// power takes away (Rebello and others, "Can Applications Recover from fsync Failures?", 2020).
extension DataDirectory {
  /// Need not be durable: what the system shows does not outlive a loss of power either.
  private var failurePath: String { path + "/failed" }

  /// Has the next start read from the disk itself.
  func noteFailure() {
    let descriptor = Glibc.open(failurePath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
    if descriptor >= 0 { close(descriptor) }
  }

  /// Where the last process ended with a failure, the system is to forget what it has in memory of the
  /// files. What it has yet to write stays.
  func readFromDiskAfterFailure() {
    guard access(failurePath, F_OK) == 0 else { return }
    for folder in [path, logPath] {
      for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] {
        let descriptor = Glibc.open("\(folder)/\(name)", O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { continue }
        _ = posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
        close(descriptor)
      }
    }
    unlink(failurePath)
  }
}
