import ChildProcesses
import ContainerRuntime
import Foundation
import TestSupport
import Testing

@testable import Supervision

struct ImageLoadTests {
  @Test(
    arguments: [
      ("printf tar >a", "tar"), ("printf tar | gzip >a", "tar"), (": >a", nil), ("mkdir a", nil),
      (":", nil), ("printf tar | gzip | head -c 14 >a", nil),
    ] as [(String, String?)])
  func archivesAreDecompressedAndReadableTwice(script: String, expected: String?) throws {
    let directory = try TemporaryDirectory()
    _ = try ChildProcess.run(["sh", "-c", "cd \"$0\" && \(script)", directory.path])
    let archive = try? ImageArchive(source: directory.path + "/a", scratchDirectory: directory.path)
    for _ in 0..<2 {
      #expect(try archive.map { try ChildProcess.run(["cat", $0.path]).outputText } == expected)
    }
    let names = try FileManager.default.contentsOfDirectory(atPath: directory.path)
    #expect(names.allSatisfy { $0 == "a" })
  }

  @Test func anArchiveThatUnpacksToAHundredTimesItsSizeIsRejected() throws {
    let directory = try TemporaryDirectory()
    _ = try ChildProcess.run(["sh", "-c", "head -c 80M /dev/zero | gzip >\"$0/a\"", directory.path])
    let error = #expect(throws: OperationError.self) {
      try ImageArchive(source: directory.path + "/a", scratchDirectory: directory.path)
    }
    #expect("\(String(describing: error))".contains("more than 100 times its size"))
  }

  @Test(arguments: [
    ("unpacking a.io/b:1 (sha256:1)...done\n", ["imported a.io/b:1"]), ("", []),
    ("a.io/b:1 saved\n", ["a.io/b:1 saved"]),
  ])
  func summaries(output: String, expected: [String]) {
    #expect(ImageLoad.summary(ofImport: output) == expected)
  }

  @Test func everyFailedNodeIsNamed() async throws {
    let directory = try TemporaryDirectory()
    let path = directory.path
    try "tar".write(toFile: path + "/a", atomically: false, encoding: .utf8)
    let nodes = ["n1", "n2"].map { NodeRuntime(cluster: "a", node: $0, directory: path) }
    let error = await #expect(throws: OperationError.self) {
      try await ImageLoad(runtimes: nodes, scratchDirectory: path).run(source: path + "/a")
    }
    #expect(["n1: containerd is not", "n2: "].allSatisfy("\(try #require(error))".contains))
  }
}
