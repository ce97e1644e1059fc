import Foundation
import Testing

@Suite struct KubeletDirectoryTests {
  @Test(.enabled(if: ClusterTests.hasRuntime, "needs root and containerd"))
  func aHostKeepsItsPodsAndVolumesFromUpgradeToReset() {
    let repository = FileManager.default.currentDirectoryPath
    let environment = ProcessInfo.processInfo.environment
    let result = Shell().run(
      [
        repository + "/Tests/EndToEnd/Host/kubelet-directory",
        environment["TAFFRAIL_BINARY"] ?? repository + "/.build/release/taffrail",
      ] + [environment["TAFFRAIL_OLD_BINARY"]].compactMap { $0 }, timeoutSeconds: 600)
    print(result.output)
    result.expect("All checks passed.")
  }
}
