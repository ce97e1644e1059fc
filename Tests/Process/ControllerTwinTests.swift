import Foundation
import Testing

@testable import ClusterHarness

/// Runs the quick set of `Twin/controllers.py`, and `Twin/mass_failure.py`.
@Suite(
  .needsRunner,
  .enabled(
    if: [
      "kubectl", "python3", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
    ].allSatisfy(Command.exists), "needs upstream's control plane"))
struct ControllerTwinTests {
  @Test func controllersSettleAsUpstreamsDo() async throws {
    try await runScript("Process/Twin/controllers.py").expect(" 0 different", status: 0)
  }

  @Test func evictionsKeepUpstreamsPaceWhenManyNodesFail() async throws {
    try await runScript("Process/Twin/mass_failure.py")
      .expect("large: upstream 100 s apart", " 0 different", status: 0)
  }
}
