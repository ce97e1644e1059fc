import Foundation
import Testing

@testable import Kubelet
@testable import NodeSettings

/// Logs of several files, on a real disk.
struct ContainerLogFilesTests {
  private static func write(_ text: String, _ path: String) throws {
    let line = "2026-01-31T18:04:05.1Z stdout F \(text)\n"
    let old = FileManager.default.contents(atPath: path) ?? Data()
    try (old + Data(line.utf8)).write(to: URL(fileURLWithPath: path))
  }

  private static func log() throws -> (log: ContainerLog, folder: String) {
    let folder = TestFolder.folder()
    try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    return (ContainerLog(path: "\(folder)/0.log"), folder)
  }

  private static func read(
    _ log: ContainerLog, _ change: (inout LogQuery) -> Void = { _ in },
    isRunning: @escaping @Sendable () async -> Bool = { false }
  ) async throws -> String {
    var query = LogQuery()
    change(&query)
    let (stream, continuation) = AsyncStream<String>.makeStream()
    let location = LogLocation(path: log.path, isRunning: isRunning)
    try await LogStreamer(query: query, location: location) {
      continuation.yield(String(decoding: $0, as: UTF8.self))
    }.run()
    continuation.finish()
    var output = ""
    for await piece in stream { output += piece }
    return output
  }

  @Test func splitsALargeLogAndKeepsFiveFiles() async throws {
    let (log, folder) = try Self.log()
    defer { TestFolder.remove(folder) }
    for number in 1...7 {
      try Self.write("\(number)", log.path)
      try await log.rotate(now: Sample.at(Int64(number)), policy: .init(maximumBytes: 1 << 20)) {
        Issue.record("it is small yet")
      }
      try await log.rotate(now: Sample.at(Int64(number)), policy: .init(maximumBytes: 10)) {
        #expect(FileManager.default.createFile(atPath: log.path, contents: nil))
      }
    }
    try Self.write("8", log.path)
    #expect(log.files.count == 5)
    #expect(log.files.first?.hasSuffix("/0.log.19700101-000004") == true)
    #expect(try await Self.read(log) == "4\n5\n6\n7\n8\n")
    for (lines, text) in [(0, ""), (1, "8\n"), (3, "6\n7\n8\n"), (9, "4\n5\n6\n7\n8\n")] {
      #expect(try await Self.read(log) { $0.tailLines = lines } == text)
    }
  }

  @Test func readsDockersRotatedFilesInOrder() async throws {
    let (log, folder) = try Self.log()
    defer { TestFolder.remove(folder) }
    for (text, suffix) in [("a", ".10"), ("b", ".2"), ("c", ".1"), ("d", ""), ("x", ".3.gz")] {
      try Self.write(text, "\(folder)/id-json.log\(suffix)")
    }
    #expect(symlink("\(folder)/id-json.log", log.path) == 0)
    #expect(try await Self.read(log) == "a\nb\nc\nd\n")
    #expect(try await Self.read(log) { $0.tailLines = 2 } == "c\nd\n")
  }

  @Test func followsALogThatIsTruncated() async throws {
    let (log, folder) = try Self.log()
    defer { TestFolder.remove(folder) }
    try Self.write("before", log.path)
    let truncating: @Sendable () async -> Bool = {
      truncate(log.path, 0)
      try? Self.write("after", log.path)
      return false
    }
    let text = try await Self.read(log, { $0.follow = true }, isRunning: truncating)
    #expect(text == "before\nafter\n")
  }

  @Test func returnsAnUnfinishedLastRecord() async throws {
    let (log, folder) = try Self.log()
    defer { TestFolder.remove(folder) }
    try Data("2026-01-31T18:04:05.1Z stdout F cut".utf8).write(to: URL(fileURLWithPath: log.path))
    #expect(try await Self.read(log) == "cut")
    #expect(try await Self.read(log) { $0.limitBytes = 2 } == "cu")
    #expect(try await Self.read(log) { $0.tailLines = 0 } == "")
  }

  @Test func reopensALogThatWasDeletedWithItsDirectory() async throws {
    let (log, folder) = try Self.log()
    defer { TestFolder.remove(folder) }
    TestFolder.remove(folder)
    try await log.rotate(now: Sample.at(1), policy: .init()) { try Self.write("reopened", log.path) }
    #expect(try await Self.read(log) == "reopened\n")
  }

  @Test func aFileThatTheRuntimeGoesOnWithKeepsItsName() async throws {
    let (log, folder) = try Self.log()
    defer { TestFolder.remove(folder) }
    try Self.write("1", log.path)
    await #expect(throws: CancellationError.self) {
      try await log.rotate(now: Sample.at(1), policy: .init(maximumBytes: 1)) {
        throw CancellationError()
      }
    }
    #expect(log.files == [log.path] && FileManager.default.fileExists(atPath: log.path))
  }

  /// The runtime writes a last line to the old file after it was renamed, and one to the new file.
  @Test func followsIntoTheNextFile() async throws {
    let (log, folder) = try Self.log()
    defer { TestFolder.remove(folder) }
    try Self.write("1", log.path)
    let old = "\(log.path).19700101-000001"
    let looks = Looks()
    let isRunning = { @Sendable in
      guard await looks.next() == 1 else { return false }
      try? FileManager.default.moveItem(atPath: log.path, toPath: old)
      try? Self.write("3", log.path)
      if let file = FileHandle(forWritingAtPath: old) {
        _ = try? file.seekToEnd()
        try? file.write(contentsOf: Data("2026-01-31T18:04:05.1Z stdout F 2\n".utf8))
        try? file.close()
      }
      return true
    }
    let output = try await Self.read(log, { $0.follow = true }, isRunning: isRunning)
    #expect(output == "1\n2\n3\n")
  }
}

private actor Looks {
  private var count = 0
  func next() -> Int {
    count += 1
    return count
  }
}
