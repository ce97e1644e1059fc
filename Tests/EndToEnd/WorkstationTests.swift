import Foundation
import Testing

@Suite(
  .serialized,
  .enabled(
    if: ClusterTests.hasRuntime
      && Shell().run(["which", "iptables", "python3", "busybox", "wg", "curl"]).status == 0,
    "needs root, containerd, iptables, python3, busybox, wg and curl: run tools/test as root"))
struct WorkstationTests {
  private func run(_ script: String) -> CommandResult {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    return Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/" + script,
        environment["TAFFRAIL_BINARY"] ?? repository + "/.build/release/taffrail",
        environment["TAFFRAIL_IMAGES"] ?? repository + "/.build/images",
      ], timeoutSeconds: 360)
  }

  @Test func clusterWorksWithFirewallAndStubResolverAndLeavesNoTrace() {
    run("workstation").expect(
      "Default reached the outside with: nameserver 192.0.2.2.",
      "ClusterFirst reached the outside with: nameserver 10.96.0.10 options ndots:5 "
        + "search default.svc.cluster.local svc.cluster.local cluster.local.",
      "The host is unchanged.")
  }

  @Test func encryptedDualStackNodesFollowTheDNSSettingsAndLeaveNoTrace() {
    run("workstation-dual-stack").expect(
      "A pod reaches web at [fd00:10:96::20].", "A pod reaches web at 10.96.0.32.",
      "The machine reaches web at [fd00:10:96::20].", "The machine reaches web at 10.96.0.32.",
      "The Service is fd00:10:96::20.", "Its address is web.default.svc.cluster.local.",
      "The host entry is 192.0.2.9 and 2001:db8::9.", "The upstream resolver is 192.0.2.2.",
      "The stub resolver is 192.0.2.3.", "The cache has 192.0.2.3.",
      "The stub domain does not fall back.", "The host is unchanged.")
  }
}
