import Foundation
import Testing

struct TimelinePageTests {
  private static let isAvailable: Bool = ["chromium", "python3"].allSatisfy(Command.exists)

  /// Runs `TimelinePage/test_page.py`. As root it gets a network namespace with only loopback, so
  /// that Chromium cannot reach anything else.
  @Test(.enabled(if: isAvailable, "needs chromium and python3"))
  func pageWorksInChromium() async throws {
    let script = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .appendingPathComponent("TimelinePage/test_page.py").path
    let network = PrivateNetwork.isAvailable ? try await PrivateNetwork() : nil
    defer { network?.close() }
    let tests = try ServerProcess(
      command: (network?.launcher ?? []) + ["python3", "-B", script, "--failfast", "-v"],
      environment: ["TAFFRAIL_BINARY": try TaffrailBinary.path()]
    )
    // Each wait has its own time limit, which the whole script may exceed on a loaded machine.
    for stage in ["test_leader_kill", "test_standalone_server", "test_bad_rollout"] {
      try await tests.printed(stage)
    }
    try await tests.ended().expect("\nOK", status: 0)
  }
}
