import Foundation
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct RunnerTests {
  /// Fails if a suite of `Tests/Process` or `Tests/EndToEnd` lacks the trait `needsRunner`.
  @Test func withoutTheRunnerNoClusterTestStarts() async throws {
    let bundle = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
    let filter = #"^(ProcessTests|EndToEndTests)\."#
    let end = try await ServerProcess(
      command: [bundle, "--testing-library", "swift-testing", "--no-parallel", "--filter", filter],
      environment: ["TAFFRAIL_TEST_RUNNER": "0"]
    ).ended()
    let lines = end.output.split(separator: "\n")
    let reports = lines.filter { $0.contains(/^\S+ (Suite|Test (?!run ))/) }
    let unguarded = reports.filter { !$0.contains("isolation of the test runner: run tools/test") }
    #expect(unguarded == [], "list .needsRunner first in the @Suite of these tests")
    #expect(reports.count > unguarded.count && end.status == 0, "\(lines.suffix(5))")
  }
}
