import Testing

@testable import ClusterHarness

@Suite(
  .needsRunner,
  .enabled(
    if: [
      "kubectl", "python3", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
    ]
    .allSatisfy(Command.exists), "needs upstream's control plane"))
struct ImportRehearsalTests {
  @Test func theImportOfUpstreamNamesWhatWouldBreak() async throws {
    try await runScript("Process/Corpus/test_import.py").expect("test_accepted", "\nOK", status: 0)
  }
}
