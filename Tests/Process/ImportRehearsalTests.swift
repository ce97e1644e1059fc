import TestSupport
import Testing

@Suite(
  .enabled(
    if: [
      "kubectl", "python3", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
    ]
    .allSatisfy(Command.exists), "needs upstream's control plane"))
struct ImportRehearsalTests {
  @Test func theImportOfUpstreamNamesWhatWouldBreak() async throws {
    let tests = try ServerProcess(
      command: ["python3", "-B", Repository.path("Tests/Process/Corpus/test_import.py")],
      environment: ["TAFFRAIL_BINARY": try TaffrailBinary.path()])
    try await tests.completed().expect("test_accepted", "\nOK", status: 0)
  }
}
