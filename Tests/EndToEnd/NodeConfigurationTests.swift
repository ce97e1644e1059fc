import Foundation
import Testing

@Suite struct NodeConfigurationTests {
  @Test(
    .enabled(
      if: ClusterTests.hasRuntime
        && Shell().run(["which", "busybox", "crun", "openssl"]).status == 0,
      "needs root, containerd, busybox, crun and openssl"))
  func nodeOptionsTakeEffect() {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    let result = Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/node-configuration",
        environment["TAFFRAIL_BINARY"] ?? repository + "/.build/release/taffrail",
      ], timeoutSeconds: 600)
    print(result.output)
    result.expect("All checks passed.")
  }
}
