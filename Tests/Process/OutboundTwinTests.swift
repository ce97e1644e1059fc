import TestSupport
import Testing

/// Runs `Outbound/test_outbound.py`, which compares Taffrail's clients with upstream's.
@Suite(
  .enabled(
    if: [
      "python3", "openssl", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager",
      "kube-scheduler",
    ].allSatisfy(Command.exists), "needs openssl, kubectl and upstream's control plane"))
struct OutboundTwinTests {
  @Test func certificatesResponsesAndProxiesGetUpstreamsVerdicts() async throws {
    let tests = try ServerProcess(
      command: ["python3", "-B", Repository.path("Tests/Process/Outbound/test_outbound.py")],
      environment: ["TAFFRAIL_BINARY": try TaffrailBinary.path()])
    try await tests.completed().expect("test_aggregated", "\nOK", status: 0)
  }
}
