import Foundation
import Testing

@Suite struct ReplacedNetworkTests {
  @Test(
    .enabled(
      if: ClusterTests.hasRuntime
        && Shell().run(["which", "iptables", "busybox", "curl", "kube-proxy", "coredns"]).status
          == 0,
      "needs root, containerd, iptables, busybox, curl, kube-proxy and coredns: run tools/test"))
  func otherSoftwareReplacesAllFourNetworkServices() {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    let result = Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/replaced-network",
        environment["TAFFRAIL_PACKAGE"] ?? environment["TAFFRAIL_BINARY"]
          ?? repository + "/.build/release/taffrail",
      ], timeoutSeconds: 600)
    print(result.output)
    result.expect("All checks passed.")
  }
}
