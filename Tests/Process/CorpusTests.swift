import Foundation
import TestSupport
import Testing

/// Runs the scripts in `Corpus` against servers with hollow nodes.
@Suite(
  .serialized, .enabled(if: ["kubectl", "python3"].allSatisfy(Command.exists), "needs kubectl"))
struct CorpusTests {
  private func start(_ script: String) throws -> ServerProcess {
    try ServerProcess(
      command: ["python3", "-B", Repository.path("Tests/Process/Corpus/\(script)")],
      environment: ["TAFFRAIL_BINARY": try TaffrailBinary.path()])
  }

  @Test func planReportsOutagesAndPassesSafeChangesAtThePublishedRates() async throws {
    let corpus = try start("run.py")
    let end = try await corpus.completed()
    let report = end.output.split(separator: "\n").filter { !$0.contains(" done: ") }
    #expect(end.status == 0, "\(report.joined(separator: " | "))")
    let page = try String(
      contentsOfFile: Repository.path("Docs/internals/testing.md"), encoding: .utf8)
    let rates = end.output.split(separator: "\n").filter { $0.hasPrefix("|") }
    #expect(rates.count == 2 && rates.allSatisfy(page.contains), "\(end.output)")
  }

  @Test(
    .enabled(
      if: ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
        .allSatisfy(Command.exists), "needs upstream's control plane"))
  func planCheckAndForkWorkOnUpstreamWithoutAWrite() async throws {
    let tests = try start("test_upstream.py")
    try await tests.completed().expect("test_a_", "\nOK", status: 0)
  }

  @Test func everyTypeOfFindingHasACase() async throws {
    try await start("test_findings.py").completed().expect("\nOK", status: 0)
  }

  @Test func checkWhyAndThePageLeadToTheCause() async throws {
    try await start("test_diagnosis.py").completed().expect("\nOK", status: 0)
  }
}
