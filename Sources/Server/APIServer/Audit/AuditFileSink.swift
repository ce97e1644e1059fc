import Dispatch
import Foundation

/// Appends events to a file with mode 0600, one per line, and rotates it.
///
/// Each batch opens and locks the file. Several servers can therefore share it, and another program
/// can move it away at any time.
final class AuditFileSink: AuditSink {
  let name: String = "log"
  let batchDelay: Duration = .milliseconds(10)

  private let log: AuditConfiguration.Log
  private let backups: AuditBackups
  /// Keeps blocking calls off the cooperative pool.
  private let queue: DispatchQueue = DispatchQueue(label: "taffrail.audit")
  /// Confined to `queue`.
  nonisolated(unsafe) private var lastPruning: ContinuousClock.Instant?

  init(_ log: AuditConfiguration.Log) {
    self.log = log
    backups = AuditBackups(log)
  }

  func check() throws(AuditSinkError) {
    if log.path != "-" { close(try openFile()) }
  }

  func write(_ events: [[UInt8]]) async throws(AuditSinkError) {
    let error: AuditSinkError? = await withCheckedContinuation { continuation in
      queue.async { continuation.resume(returning: self.append(events)) }
    }
    if let error { throw error }
  }

  private func append(_ events: [[UInt8]]) -> AuditSinkError? {
    if lastPruning.map({ .now - $0 > .seconds(60) }) ?? true { prune() }
    var rest = events[...]
    do throws(AuditSinkError) {
      while !rest.isEmpty { try appendOrRotate(&rest) }
      return nil
    } catch {
      return AuditSinkError(message: error.message, delivered: events.count - rest.count)
    }
  }

  /// Writes and removes the leading events that fit in the file, or rotates it if none does.
  private func appendOrRotate(_ events: inout ArraySlice<[UInt8]>) throws(AuditSinkError) {
    var lines: [UInt8] = []
    let isStandardOutput = log.path == "-"
    let file = isStandardOutput ? STDOUT_FILENO : try openFile()
    defer { if !isStandardOutput { close(file) } }
    var status = stat()
    // Devices, pipes and links such as /dev/stdout are not rotated.
    guard !isStandardOutput, lstat(log.path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG
    else {
      for event in events { lines += event + [UInt8(ascii: "\n")] }
      try writeAll(lines, to: file)
      events = []
      return
    }
    guard flock(file, LOCK_EX) == 0, fstat(file, &status) == 0 else { throw failure("lock") }
    // A child process may share the descriptor until its exec, so closing might not unlock.
    defer { _ = flock(file, LOCK_UN) }
    var named = stat()
    // Another server has rotated the file meanwhile.
    guard stat(log.path, &named) == 0, named.st_ino == status.st_ino else { return }
    var count = 0
    for event in events {
      let size = Int(status.st_size) + lines.count
      guard size == 0 || size + event.count < log.maximumBytes else { break }
      lines += event
      lines.append(UInt8(ascii: "\n"))
      count += 1
    }
    guard count > 0 else { return try rotate() }
    do throws(AuditSinkError) {
      try writeAll(lines, to: file)
    } catch {
      // A full disk must not leave a partial line.
      _ = ftruncate(file, status.st_size)
      throw error
    }
    events = events.dropFirst(count)
  }

  private func openFile() throws(AuditSinkError) -> Int32 {
    // Without O_NONBLOCK, a named pipe that has no reader would block the start of the server.
    let flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK
    var file = open(log.path, flags, 0o600)
    if file < 0, errno == ENOENT {
      try? FileManager.default.createDirectory(
        atPath: backups.directory, withIntermediateDirectories: true,
        attributes: [.posixPermissions: 0o700])
      file = open(log.path, flags, 0o600)
    }
    guard file >= 0 else { throw failure("open") }
    _ = fcntl(file, F_SETFL, O_APPEND)
    var status = stat()
    if lstat(log.path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      status.st_mode & 0o077 != 0
    {
      _ = fchmod(file, 0o600)
    }
    return file
  }

  private func writeAll(_ bytes: [UInt8], to file: Int32) throws(AuditSinkError) {
    var rest = bytes[...]
    while !rest.isEmpty {
      let written = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
      guard written >= 0 || errno == EINTR else { throw failure("write") }
      rest = rest.dropFirst(max(0, written))
    }
  }

  private func rotate() throws(AuditSinkError) {
    var milliseconds = Int64(WallClock.milliseconds())
    func path() -> String { "\(backups.directory)/\(backups.name(milliseconds: milliseconds))" }
    while access(path(), F_OK) == 0 { milliseconds += 1 }
    guard rename(log.path, path()) == 0 else { throw failure("rotate") }
    prune()
  }

  private func prune() {
    lastPruning = .now
    guard log.path != "-" else { return }
    let names = (try? FileManager.default.contentsOfDirectory(atPath: backups.directory)) ?? []
    for name in backups.expired(among: names, nowMilliseconds: Int64(WallClock.milliseconds())) {
      unlink("\(backups.directory)/\(name)")
    }
  }

  private func failure(_ action: String) -> AuditSinkError {
    let reason = String(cString: strerror(errno))
    return AuditSinkError(
      message: "cannot \(action) audit.logPath \(log.path): \(reason); check its directory's "
        + "permissions and free space")
  }
}

/// The names and the retention of rotated files, such as `audit-2026-01-31T12-00-00.000.log`. Pure.
struct AuditBackups: Sendable {
  let directory: String
  private let prefix: String
  private let suffix: String
  private let log: AuditConfiguration.Log

  init(_ log: AuditConfiguration.Log) {
    self.log = log
    let url = URL(fileURLWithPath: log.path)
    directory = url.deletingLastPathComponent().path
    suffix = url.pathExtension.isEmpty ? "" : "." + url.pathExtension
    prefix = url.lastPathComponent.dropLast(suffix.count) + "-"
  }

  /// Names sort by time.
  func name(milliseconds: Int64) -> String {
    let time = String(AuditEvent.timestamp(milliseconds * 1000).dropLast(4))
    return prefix + time.replacing(":", with: "-") + suffix
  }

  /// Returns the rotated files that are too many or too old; never any other file.
  func expired(among names: [String], nowMilliseconds: Int64) -> [String] {
    let newestFirst = names.filter(isBackup).sorted(by: >)
    let cutoff = max(0, nowMilliseconds - Int64(log.maximumAgeSeconds) * 1000)
    let oldest = log.maximumAgeSeconds == 0 ? "" : name(milliseconds: cutoff)
    return newestFirst.enumerated().filter {
      $0.offset >= log.maximumBackups || $0.element < oldest
    }
    .map(\.element)
  }

  private func isBackup(_ name: String) -> Bool {
    guard name.hasPrefix(prefix), name.hasSuffix(suffix) else { return false }
    let time = name.dropFirst(prefix.count).dropLast(suffix.count)
    return String(time.map { $0.isASCII && $0.isNumber ? "0" : $0 }) == "0000-00-00T00-00-00.000"
  }
}
