import Foundation
import Testing

@testable import ClusterHarness

/// Runs the scenarios in `Owners`, with the real Argo CD and Helm and a simulated Flux.
@Suite(
  .needsRunner,
  .serialized,
  .enabled(
    if: PrivateNetwork.isAvailable
      && ["kubectl", "python3", "git", "helm", "argocd", "redis-server", "kustomize"]
        .allSatisfy(Command.exists),
    "needs a network namespace, Git, Helm, Argo CD, Redis and Kustomize"))
struct OwnersTests {
  @Test func theAdvisedUndoLastsOnTaffrail() async throws {
    try await runScript("Process/Owners/test_owners.py", ["OnTaffrail"])
      .expect("test_argo_", "\nOK", status: 0)
  }

  @Test func everyPrintedUndoHealsItsHistoryAndLosesNothing() async throws {
    try await runScript("Process/Owners/test_histories.py", [])
      .expect("Argo CD: a command was offered", "\nOK", status: 0)
  }

  @Test(
    .enabled(
      if: ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
        .allSatisfy(Command.exists), "needs upstream's control plane"))
  func theAdvisedUndoLastsOnARecordingOfUpstream() async throws {
    try await runScript("Process/Owners/test_owners.py", ["OnRecording"])
      .expect("test_argo_", "\nOK", status: 0)
  }
}
