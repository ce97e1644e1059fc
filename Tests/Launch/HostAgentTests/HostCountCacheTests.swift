import ChildProcesses
import Supervision
import TestSupport
import Testing

@testable import HostAgent

@Suite struct HostCountCacheTests {
  @Test func aRestartKeepsThePaceAndOnlyANewPaceIsWritten() throws {
    let directory = try TemporaryDirectory()
    let cache = HostCountCache(directory: directory.path)
    let steps: [(count: Int, factor: Int, file: String?)] = [
      (3, 1, nil), (1_000, 20, "1000"), (999, 20, "1000"), (3, 1, "3"),
    ]
    for step in steps {
      #expect(cache.record(step.count).factor == step.factor)
      #expect(HostCountCache(directory: directory.path).initialPace.factor == step.factor)
      #expect(try AtomicFile.read(directory.path + "/host-count") == step.file)
    }
  }

  @Test(arguments: ["", "many", "-500", "99999999999999999999"])
  func aCorruptFileGivesTheUsualPace(text: String) throws {
    let directory = try TemporaryDirectory()
    try AtomicFile.write(text, to: directory.path + "/host-count", mode: 0o600)
    #expect(HostCountCache(directory: directory.path).initialPace == PollingPace())
  }
}
