import Foundation
import KubernetesCore
import Testing

@testable import Kubelet
@testable import NodeSettings

struct ContainerLogFormatTests {
  private static let docker: String = #"""
    {"log":"a \u003cb\u003e\r\n","stream":"stdout","time":"2026-01-31T18:04:05.1Z"}
    {"log":"a torn record of words
    {"log":"long ","stream":"stderr","time":"2026-01-31T18:04:07Z"}
    {"log":"line\n","stream":"stderr","time":"2026-01-31T18:04:07Z"}
    {"log":"older\n","stream":"stdout","time":"2026-01-31T18:04:05Z"}

    """#

  private func temporaryFile(_ text: String) throws -> String {
    let path = NSTemporaryDirectory() + "log-\(UUID())"
    try text.write(toFile: path, atomically: false, encoding: .utf8)
    return path
  }

  @Test func dockersRecordsBecomeTheOutputAndTheTerminationMessage() {
    let expected = "a <b>\r\nlong line\nolder\n"
    var filter = ContainerLogFilter()
    #expect(filter.filter(Self.docker.utf8) == Array(expected.utf8))
    #expect(TerminationMessage.text(logTail: Array(Self.docker.utf8), isWhole: true) == expected)
  }

  @Test func sinceAppliesToEveryRecord() {
    var filter = ContainerLogFilter(
      timestamps: true, since: Timestamp(parsing: "2026-01-31T18:04:06Z"))
    let output = String(decoding: filter.filter(Self.docker.utf8), as: UTF8.self)
    #expect(output == "2026-01-31T18:04:07.000000000Z long line\n")
  }

  @Test(arguments: [(0, false, ""), (1, false, "b"), (3, false, "abc"), (1, true, "bcd")])
  func theTailIsExactWhileTheContainerWrites(lines: Int, follow: Bool, expected: String)
    async throws
  {
    let head = "2026-01-31T18:04:05Z stdout F "
    let path = try temporaryFile("\(head)a\n\(head)b\n\(head)")
    defer { unlink(path) }
    let file = try #require(FileHandle(forWritingAtPath: path))
    try file.seekToEnd()
    var query = LogQuery()
    (query.tailLines, query.follow) = (lines, follow)
    var output = ""
    try await LogStreamer(query: query, location: LogLocation(path: path) { false }) {
      if output.isEmpty { try file.write(contentsOf: Data("c\n\(head)d\n".utf8)) }
      output += String(decoding: $0, as: UTF8.self)
    }.run()
    #expect(output == expected.map { "\($0)\n" }.joined())
  }

  @Test func aLinkedLogIsNotRotated() async throws {
    let target = try temporaryFile(Self.docker)
    let log = ContainerLog(path: target + "-link")
    defer { for path in log.files + [target] { unlink(path) } }
    try FileManager.default.createSymbolicLink(atPath: log.path, withDestinationPath: target)
    var policy = LogRotationPolicy()
    policy.maximumBytes = 1
    try await log.rotate(now: .now, policy: policy) {}
    #expect(log.files == [log.path])
  }
}
