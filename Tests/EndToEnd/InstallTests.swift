import Foundation
import Testing

@testable import ClusterHarness

let packagePath: String? = ProcessInfo.processInfo.environment["TAFFRAIL_PACKAGE"]

@Suite(.needsRunner, .enabled(if: packagePath != nil, "needs the package: run tools/test --all"))
struct InstallTests {
  @Test(.needsRuntime())
  func executableAloneRunsPodsOrNamesTheCause() async throws {
    try await runHostScript("executable-alone")
  }

  @Test(.needsRuntime(and: "curl", "python3", "setpriv"))
  func theInstallScriptInstallsOnlyVerifiedPackages() async throws {
    try await runHostScript("install-script")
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
