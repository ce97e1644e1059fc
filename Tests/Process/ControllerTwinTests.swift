import Foundation
import Testing

@testable import ClusterHarness

/// Runs the quick set of `Twin/controllers.py`.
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
}
