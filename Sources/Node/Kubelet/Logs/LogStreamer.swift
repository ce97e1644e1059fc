import Foundation

/// Sends a container's log to a reader, and goes on with what is added to it.
struct LogStreamer {
  var query: LogQuery
  var location: LogLocation
  /// Returns when the bytes are on their way, so a slow reader slows the reading; throws when
  /// the reader has gone.
  var write: ([UInt8]) async throws -> Void

  static let blockBytes = 65_536

  func run() async throws {
    let log = ContainerLog(path: location.path)
    var files = log.open()
    var successors: [FileHandle] = []
    defer { for file in files + successors { try? file.close() } }
    var filter = ContainerLogFilter(
      timestamps: query.timestamps, since: query.since, limitBytes: query.limitBytes)
    if !query.follow { filter.remainingRecords = query.tailLines }
    if let lines = query.tailLines { try Self.seek(toLast: lines, of: &files) }
    var hasEnded = false
    while !filter.isExhausted, let file = files.first {
      try Task.checkCancellation()
      if let block = try file.read(upToCount: Self.blockBytes), !block.isEmpty {
        let output = filter.filter(block)
        if !output.isEmpty { try await write(output) }
        continue
      }
      if files.count > 1 {
        try file.close()
        files.removeFirst()
        continue
      }
      if !query.follow {
        let output = filter.finish()
        if !output.isEmpty { try await write(output) }
        return
      }
      if try Self.isTruncated(file) {
        try file.seek(toOffset: 0)
        continue
      }
      if !successors.isEmpty {
        files += successors
        successors = []
        continue
      }
      successors = log.open(after: file)
      if successors.isEmpty {
        if hasEnded { return }
        // Asked before the file is read once more, so that the last lines are not missed.
        hasEnded = await !location.isRunning()
        if hasEnded { continue }
      }
      // Also for what the runtime still writes to this file before it takes the next one.
      try await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Whether the file ends before the offset. Docker rotates by truncation with `max-file: 1`.
  private static func isTruncated(_ file: FileHandle) throws -> Bool {
    var status = stat()
    return try fstat(file.fileDescriptor, &status) == 0 && status.st_size < file.offset()
  }

  /// Leaves the files that hold the last lines, the first of them from where these begin.
  private static func seek(toLast lines: Int, of files: inout [FileHandle]) throws {
    var missing = lines
    for index in files.indices.reversed() {
      let file = files[index]
      let size = Int(try file.seekToEnd())
      let start = try LogTail.start(ofLast: missing, size: size) { offset, count in
        try file.seek(toOffset: UInt64(offset))
        return Array(try file.read(upToCount: count) ?? Data())
      }
      try file.seek(toOffset: UInt64(start.offset))
      missing = start.missing
      if missing == 0 {
        for older in files[..<index] { try? older.close() }
        files.removeFirst(index)
        return
      }
    }
  }
}
