import Foundation
import Testing

@Suite struct WorkstationTests {
  @Test(
    .enabled(
      if: ClusterTests.hasRuntime
        && Shell().run(["which", "iptables", "python3", "busybox"]).status == 0,
      "needs root, containerd, iptables, python3 and busybox: run tools/test as root"))
  func clusterWorksWithFirewallAndStubResolverAndLeavesNoTrace() {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/workstation",
        environment["TAFFRAIL_BINARY"] ?? repository + "/.build/release/taffrail",
        environment["TAFFRAIL_IMAGES"] ?? repository + "/.build/images",
      ], timeoutSeconds: 360
    ).expect(
      "Default reached the outside with: nameserver 192.0.2.2.",
      "ClusterFirst reached the outside with: nameserver 10.96.0.10 options ndots:5 "
        + "search default.svc.cluster.local svc.cluster.local cluster.local.",
      "The host is unchanged.")
  }
}
