import Foundation
import Testing

@Suite struct NodeFaultTests {
  @Test(
    .enabled(
      if: ClusterTests.hasRuntime
        && Shell().run(["which", "python3", "busybox", "curl", "openssl", "mkfs.ext4"]).status == 0,
      "needs root, containerd, python3, busybox, curl, openssl and mkfs.ext4"),
    arguments: ["cloud", "disk"])
  func nodesRecoverAndKeepTheirVolumes(scenario: String) {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    let result = Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/node-faults",
        environment["TAFFRAIL_BINARY"] ?? repository + "/.build/release/taffrail", scenario,
      ], timeoutSeconds: 600)
    print(result.output)
    result.expect("All checks passed.")
  }
}
