import Testing

@testable import ClusterHarness

/// These mostly wait, and so run beside busier suites.
@Suite(
  .needsRunner,
  .enabled(
    if: ["kubectl", "python3", "helm"].allSatisfy(Command.exists), "needs kubectl, helm and Python")
)
struct TryTests {
  @Test func aBadChangeUndoesItself() async throws {
    try await runScript("Process/Try/test_try.py", ["OnTaffrail"])
      .expect("test_helm_continues", "\nOK", status: 0)
  }

  @Test(.enabled(if: Command.exists("kube-apiserver"), "needs upstream's control plane"))
  func aBadChangeUndoesItselfOnARecordedCluster() async throws {
    try await runScript("Process/Try/test_try.py", ["OnUpstream"])
      .expect("test_what_the_recording", "\nOK", status: 0)
  }
}
