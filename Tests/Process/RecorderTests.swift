import Foundation
import Testing

@testable import ClusterHarness

/// Runs the scripts in `Recorder` against upstream's control plane.
@Suite(
  .needsRunner,
  .serialized,
  .enabled(
    if: [
      "kubectl", "python3", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
    ]
    .allSatisfy(Command.exists), "needs upstream's control plane"))
struct RecorderTests {
  /// As root it gets a network namespace, so that Chromium can reach only loopback.
  @Test(.enabled(if: ["chromium", "curl"].allSatisfy(Command.exists), "needs chromium and curl"))
  func aRecordingOfUpstreamEqualsItsSourceAndServesEveryView() async throws {
    let network = PrivateNetwork.isAvailable ? try await PrivateNetwork() : nil
    defer { network?.close() }
    try await runScript("Process/Recorder/test_recorder.py", launcher: network?.launcher ?? [])
      .expect("test_a_broken", "test_f_", "\nOK", status: 0)
  }

  @Test func inferenceAgreesWithTheLogOfTheSource() async throws {
    let count = ProcessInfo.processInfo.environment["TAFFRAIL_TEST_EVERY_CASE"] == nil ? 6 : 54
    try await runScript("Process/Recorder/inference.py")
      .expect("\(count) done", "origin: ", status: 0)
  }

  @Test func theFieldsAndKindsOfTheNextMinorVersionAreKept() async throws {
    try await runScript("Process/Recorder/test_next_minor.py").expect("\nOK", status: 0)
  }

  @Test func theRecordBenchmarkReportsItsTargets() async throws {
    let flags = ["--workload", "2x2", "--idle-seconds", "1"]
    try await ServerProcess(command: [try TaffrailBinary.path(), "bench", "record"] + flags).ended()
      .expect("CPU / kube-apiserver's", "write until visible", status: 0)
  }
}
