import Foundation
import Testing

struct StandaloneKubeletTests {
  @Test(.enabled(if: ClusterTests.hasRuntime, "needs root, containerd, runc, nft, ip and kubectl"))
  func podsRunThroughOutagesRestartsAndAShutdown() {
    let repository = FileManager.default.currentDirectoryPath
    let binary = ProcessInfo.processInfo.environment["TAFFRAIL_BINARY"]
    let result = Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/standalone-kubelet",
        binary ?? repository + "/.build/release/taffrail",
      ], timeoutSeconds: 600)
    print(result.output)
    result.expect("All checks passed.")
  }
}
