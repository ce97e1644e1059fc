import Testing

@testable import ClusterHarness

/// Runs `Outbound/test_outbound.py`, which compares Taffrail's clients with upstream's.
@Suite(
  .needsRunner,
  .enabled(
    if: [
      "python3", "openssl", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager",
      "kube-scheduler",
    ].allSatisfy(Command.exists), "needs openssl, kubectl and upstream's control plane"))
struct OutboundTwinTests {
  @Test func certificatesResponsesAndProxiesGetUpstreamsVerdicts() async throws {
    try await runScript("Process/Outbound/test_outbound.py")
      .expect("test_aggregated", "\nOK", status: 0)
  }
}
