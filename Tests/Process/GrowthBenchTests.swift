import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct GrowthBenchTests {
  @Test func scenariosReportARatioAndRemoveTheirFiles() async throws {
    let directory = try TemporaryDirectory()
    let results = directory.path + "/results.json"
    let end = try await runTaffrail(
      [
        "bench", "growth", "--scenarios", "crds,rolebindings,volumes", "--scale", "0.001",
        "--rounds", "1", "--items", "1", "--json", results,
      ], environment: ["TMPDIR": directory.path])
    end.expect(status: 0)
    #expect(end.output.contains("crds among 10: seconds until ready"))
    let rows = try JSONValue(parsing: String(contentsOfFile: results, encoding: .utf8)).arrayValue
    let ratios = (rows ?? []).filter { $0["unit"] == "ratio" }.compactMap {
      $0["value"]?.doubleValue
    }
    #expect(ratios.count == 3 && ratios.allSatisfy { $0 > 0 })
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == ["results.json"])
  }

  @Test func anUnknownScenarioIsRejected() async throws {
    let end = try await runTaffrail(["bench", "growth", "--scenarios", "crds,widgets"])
    end.expect(status: 64)
    #expect(end.output.contains("unknown scenario 'widgets'; choose from crds, "))
  }
}
