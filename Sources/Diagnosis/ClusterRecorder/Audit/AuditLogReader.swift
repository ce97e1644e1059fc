import Foundation

/// Follows an audit log file from its start, through rotations by renaming or by truncation.
/// It first reads the rotated files that it has missed.
struct AuditLogReader: Sendable {
  private static let chunkBytes: Int = 256 << 10
  private static let interval: Duration = .milliseconds(250)

  private let path: String
  private let report: @Sendable (String) -> Void

  init(path: String, report: @escaping @Sendable (String) -> Void) throws {
    var status = stat()
    guard access(path, R_OK) == 0, stat(path, &status) == 0 else {
      throw RecorderError(
        "cannot read the audit log \(path): \(String(cString: strerror(errno))); check --audit-log")
    }
    guard status.st_mode & S_IFMT == S_IFREG else {
      throw RecorderError("the audit log \(path) is not a regular file; check --audit-log")
    }
    self.path = path
    self.report = report
  }

  func follow(into inbox: AuditInbox) async throws {
    var (failures, readThrough) = (0, inbox.oldest)
    while true {
      let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
      failures = descriptor < 0 ? failures + 1 : 0
      // A rotation leaves the name unused for a moment.
      if failures == 20 {
        report("Cannot read \(path): \(String(cString: strerror(errno))). Authors are inferred.")
      }
      if descriptor >= 0 {
        defer { close(descriptor) }
        var status = stat()
        fstat(descriptor, &status)
        for file in rotatedFiles(modifiedAfter: readThrough, except: status.st_ino) {
          let rotated = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
          guard rotated >= 0 else { continue }
          defer { close(rotated) }
          try await readToEnd(rotated, isRotated: true, into: inbox)
        }
        try await readToEnd(descriptor, isRotated: false, into: inbox)
        fstat(descriptor, &status)
        readThrough = max(readThrough, Self.modificationTime(status))
      }
      try await Task.sleep(for: Self.interval)
    }
  }

  /// Recognizes kube-apiserver's `audit-TIME.log`, and logrotate's `audit.log.1` and `audit.log-DATE`.
  static func isRotation(_ name: String, of log: String) -> Bool {
    name != log
      && [/-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}/, /[.-]\d+$/].contains {
        name.replacing($0, with: "") == log
      }
  }

  private static func modificationTime(_ status: stat) -> UInt64 {
    UInt64(clamping: status.st_mtim.tv_sec &* 1_000 &+ status.st_mtim.tv_nsec / 1_000_000)
  }

  /// Returns their paths, oldest first.
  private func rotatedFiles(modifiedAfter time: UInt64, except inode: ino_t) -> [String] {
    let log = URL(fileURLWithPath: path)
    let directory = log.deletingLastPathComponent().path
    var files: [(time: UInt64, path: String)] = []
    for name in (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [] {
      let file = "\(directory)/\(name)"
      var status = stat()
      guard stat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_ino != inode,
        Self.modificationTime(status) > time, Self.isRotation(name, of: log.lastPathComponent)
      else { continue }
      files.append((Self.modificationTime(status), file))
    }
    return files.sorted(by: <).map(\.path)
  }

  /// Returns at the end of a file that has been rotated.
  private func readToEnd(_ descriptor: Int32, isRotated: Bool, into inbox: AuditInbox) async throws
  {
    var (lines, hasWarned, offset, isRotated) = (LineSplitter(), false, 0, isRotated)
    var chunk = [UInt8](repeating: 0, count: Self.chunkBytes)
    while true {
      while inbox.isFull { try await Task.sleep(for: Self.interval) }
      let count = read(descriptor, &chunk, Self.chunkBytes)
      guard count > 0 else {
        if isRotated { return }
        try await Task.sleep(for: Self.interval)
        var (opened, named) = (stat(), stat())
        guard fstat(descriptor, &opened) == 0, opened.st_size >= offset else { return }
        isRotated = stat(path, &named) == 0 && named.st_ino != opened.st_ino
        continue
      }
      let start = offset == 0 && chunk[..<count].starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
      offset += count
      for line in chunk[start..<count].withUnsafeBytes({ lines.lines(completedBy: $0) }) {
        let isEvent = line.withUnsafeBytes(inbox.add)
        if !isEvent, !exchange(&hasWarned, with: true) {
          report("Skipping lines of \(path) that are not audit.k8s.io/v1 events in JSON.")
        }
      }
      try Task.checkCancellation()
      await Task.yield()
    }
  }
}
