import ChildProcesses
import Foundation
import TestSupport
import Testing

/// Runs `install_packages` of tools/lib.sh with a PATH of mock programs. The mock apt-get records
/// its calls and changes nothing.
@Suite struct InstallPackagesTests {
  private static let library = Repository.path("tools/lib.sh")

  /// A host with Docker CE: containerd.io provides containerd and runc.
  private static let dockerHost = [
    "containerd", "containerd-shim-runc-v2", "ctr", "runc", "nft", "ip", "sysctl", "busybox",
    "pkg-config", "rsync", "git", "g++", "mount", "cni/ptp", "cni/host-local", "cni/loopback",
  ]

  /// Like apt, it resolves a conflict with containerd.io by removal unless given `--no-remove`.
  private static let aptGet = """
    case " $* " in
      *" update "*) exit ;;
      *" runc "* | *" containerd "*)
        case " $* " in
          *" --no-remove "*) echo "E: Packages need to be removed"; exit 100 ;;
          *) echo "removed docker-ce" >>"$MOCK/changes" ;;
        esac ;;
    esac
    case " $* " in *" --simulate "*) exit ;; esac
    for word; do case $word in -* | install) ;; *) echo "installed $word" ;; esac; done \
    >>"$MOCK/changes"
    """

  private func install(without absent: [String] = []) throws -> (changes: [String], output: String)
  {
    let mock = NSTemporaryDirectory() + "packages-\(UUID().uuidString)"
    try FileManager.default.createDirectory(
      atPath: "\(mock)/cni", withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: mock) }
    var scripts = ["apt-get": Self.aptGet, "id": "echo 0", "dpkg-query": "exit 1"]
    for name in Self.dockerHost where !absent.contains(name) { scripts[name] = "" }
    for (name, body) in scripts {
      let path = "\(mock)/\(name)"
      try "#!/bin/sh\n\(body)\n".write(toFile: path, atomically: true, encoding: .utf8)
      chmod(path, 0o755)
    }
    let script = """
      set -euo pipefail
      for name in mkdir date tr tail rm mv find chmod; do ln -s "$(type -P $name)" "$MOCK"; done
      source "$0"
      root=$MOCK PATH=$MOCK system_directories=$MOCK cni_directories=("$MOCK/none" "$MOCK/cni")
      install_packages
      """
    let result = try ChildProcess.run(
      ["bash", "-c", script, Self.library], joinsErrors: true,
      .init(environment: ["MOCK": mock]))
    #expect(result.exit.status == 0, "\(result.outputText)")
    let changes = (try? String(contentsOfFile: "\(mock)/changes", encoding: .utf8)) ?? ""
    return (changes.split(separator: "\n").map(String.init), result.outputText)
  }

  @Test func usesProgramsFromAnyPackage() throws {
    let result = try install()
    #expect(result.changes == [])
    #expect(result.output == "")
  }

  @Test func installsOnlyPackagesOfMissingPrograms() throws {
    #expect(
      try install(without: ["nft", "cni/ptp"]).changes == [
        "installed containernetworking-plugins", "installed nftables",
      ])
  }

  @Test func skipsPackageThatWouldRemoveAnother() throws {
    let result = try install(without: ["runc", "nft"])
    #expect(result.changes == ["installed nftables"])
    #expect(result.output.contains("Skipping runc (E: Packages need to be removed)"))
  }
}
