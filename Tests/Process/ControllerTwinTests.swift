import Foundation
import TestSupport
import Testing

/// Runs the quick set of `Twin/controllers.py`.
@Suite(
  .enabled(
    if: [
      "kubectl", "python3", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
    ].allSatisfy(Command.exists), "needs upstream's control plane"))
struct ControllerTwinTests {
  @Test func controllersSettleAsUpstreamsDo() async throws {
    let twin = try ServerProcess(
      command: ["python3", "-B", Repository.path("Tests/Process/Twin/controllers.py")],
      environment: ["TAFFRAIL_BINARY": try TaffrailBinary.path()])
    // Each wait has its own time limit, which the whole script may exceed on a loaded machine.
    var count = 1
    while (try? await twin.printed("\(count) done")) != nil { count += 1 }
    try await twin.ended().expect(" 0 different", status: 0)
  }
}
