import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Commands that start temporary servers.
@Suite(.needsRunner, .serialized) struct InterruptionTests {
  /// Returns the command lines that contain `text`.
  private func commands(with text: String) throws -> [String] {
    try FileManager.default.contentsOfDirectory(atPath: "/proc").filter { Int($0) != nil }
      .compactMap { try? FileHandle(forReadingAtPath: "/proc/\($0)/cmdline")?.readToEnd() }
      .map { String(decoding: $0, as: UTF8.self) }.filter { $0.contains(text) }
  }

  @Test(arguments: [
    "bench store --seconds 600", "bench api --servers one --pods 1000000", "bench takeover",
    "torture --seconds 600", "torture --seconds 600 --etcd", "fuzz-api --count 1000000",
  ])
  func anInterruptedRunFailsAndLeavesNothing(command: String) async throws {
    let directory = try TemporaryDirectory()
    let process = try ServerProcess(
      command.split(separator: " ").map(String.init), environment: ["TMPDIR": directory.path])
    try await eventually { try !commands(with: directory.path).isEmpty }
    try await process.stop().expect("interrupted; the run is incomplete", status: 130)
    try await eventually { try commands(with: directory.path).isEmpty }
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == [])
  }

  @Test(arguments: [SIGTERM, SIGINT, SIGHUP])
  func aSignalAtTheFirstFileLeavesNothing(number: Int32) async throws {
    for _ in 1...5 {
      let directory = try TemporaryDirectory()
      let process = try ServerProcess(
        ["torture", "--loopback"], environment: ["TMPDIR": directory.path])
      // Any pause would give a late handler the time to be installed.
      var wait = Wait()
      while process.isRunning,
        try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty
      {
        guard wait.nextPause() != nil else { throw WaitTimeout("torture created no file") }
      }
      try await process.stop(number).expect("interrupted; the run is incomplete", status: 130)
      #expect(try commands(with: directory.path) == [])
      #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == [])
    }
  }
}
