import Foundation
import Testing

private let packagePath: String? = ProcessInfo.processInfo.environment["TAFFRAIL_PACKAGE"]

@Suite(.enabled(if: packagePath != nil, "needs the package: run tools/test"))
struct InstallTests {
  @Test(.enabled(if: ClusterTests.hasRuntime, "needs root and containerd"))
  func executableAloneRunsPodsOrNamesTheCause() throws {
    let script =
      FileManager.default.currentDirectoryPath + "/Tests/EndToEnd/Host/executable-alone"
    Shell().run([script, try #require(packagePath)], timeoutSeconds: 360).expect(
      "missing: the program nft. On Debian or Ubuntu, run: apt-get install nftables",
      "Without nft: taffrail taffrail.none.", "The cluster taffrail is ready.", "A pod ran.",
      "The log has the pod.", "cannot start a pod sandbox", "Without a pause image, up failed.")
  }

  @Test(.enabled(if: Shell().run(["which", "dpkg-deb"]).status == 0, "needs dpkg"))
  func debianPackageHasItsFilesAndOwnsNoData() throws {
    let file = try #require(packagePath).replacingOccurrences(of: ".tar.gz", with: ".deb")
    let contents = Shell().run(["dpkg-deb", "--contents", file])
    contents.expect(
      "./usr/bin/taffrail", "./usr/lib/systemd/system/taffrail.service",
      "./usr/share/man/man1/taffrail.1.gz", "./usr/share/bash-completion/completions/taffrail",
      "./usr/share/zsh/vendor-completions/_taffrail", "./usr/bin/kubectl-taffrail -> taffrail")
    #expect(!contents.output.contains("./var") && !contents.output.contains("./etc"))
    Shell().run(["dpkg-deb", "--field", file, "Depends"])
      .expect("containerd | containerd.io", "runc | containerd.io")
  }
}
