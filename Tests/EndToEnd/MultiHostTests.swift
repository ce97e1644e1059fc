import Foundation
import Testing

@Suite struct MultiHostTests {
  @Test(
    .enabled(
      if: ClusterTests.hasRuntime
        && Shell().run(["which", "iptables", "python3", "busybox", "curl", "weed"]).status == 0,
      "needs root, containerd, iptables, python3, busybox, curl and weed: run tools/test as root"))
  func fourHostsFormAClusterAndSurviveTheLossOfTheirServers() throws {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    let result = Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/four-hosts",
        environment["TAFFRAIL_PACKAGE"] ?? environment["TAFFRAIL_BINARY"]
          ?? repository + "/.build/release/taffrail",
      ], timeoutSeconds: 600)
    print(result.output)
    result.expect("All checks passed.")
    let gap = try #require(result.output.firstMatch(of: /between writes: (\d+) ms/)?.1)
    // An election takes under a second. The bound allows for a busy machine, and still fails if
    // writes wait for their 5 s deadline or for a TCP timeout.
    #expect(try #require(Int(gap)) < 4_000)
  }
}
