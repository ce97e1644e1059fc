import Foundation
import Testing

@Suite(
  .serialized,
  .enabled(
    if: ClusterTests.hasRuntime
      && Shell().run([
        "which", "ip6tables", "python3", "busybox", "curl", "tcpdump", "wg", "wireguard-go",
      ]).status == 0,
    """
    needs root, containerd, ip6tables, python3, busybox, curl, tcpdump, wg and wireguard-go: \
    run tools/test as root
    """))
struct DualStackTests {
  @Test func bothFamiliesWorkAndAreEncryptedBetweenSubnets() {
    run(families: "ipv4,ipv6", encryption: "wireguard")
  }

  @Test func hostsWithOnlyIPv6FormACluster() {
    run(families: "ipv6", encryption: "none")
  }

  private func run(families: String, encryption: String) {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    let result = Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/dual-stack",
        environment["TAFFRAIL_PACKAGE"] ?? environment["TAFFRAIL_BINARY"]
          ?? repository + "/.build/release/taffrail",
        families, encryption,
      ], timeoutSeconds: 600)
    print(result.output)
    result.expect("All checks passed.")
  }
}
