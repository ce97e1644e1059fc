import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// The executable on an older or minimal installation.
@Suite(.needsRunner) struct MinimalSystemTests {
  @Test(.enabled(if: Command.exists("readelf"), "needs binutils"))
  func needsNoNewerLibraryThanRHEL9() throws {
    let check = Repository.root.path + "/tools/packaging/symbol-versions"
    try Command.run([check, try TaffrailBinary.path()]).expect(status: 0)
  }

  @Test(.enabled(if: FullDiskTests.canMount, "hiding /etc/ssl needs root: run the tests as root"))
  func runsWithoutSystemCAs() async throws {
    let folder = try TemporaryDirectory()
    let data = folder.path + "/data"
    let script = """
      for path in /etc/ssl /etc/pki; do [ ! -d $path ] || mount -t tmpfs none $path; done
      exec "$@"
      """
    let launcher = ["unshare", "--mount", "sh", "-ec", script, "sh"]
    let server = try await Standalone.ready(
      ServerProcess(Standalone.arguments(data), launcher: launcher), data: data)
    let kubeconfig = data + "/kubeconfig"
    let node = try ServerProcess(
      ["kubelet", "--hollow", "1", "--kubeconfig", kubeconfig], launcher: launcher)
    try await node.printed("registered 1 hollow node")
    try await node.stop().expect(status: 0)

    // A client that does need the system's CAs names them.
    let lines = try String(contentsOfFile: kubeconfig, encoding: .utf8).split(separator: "\n")
    try lines.filter { !$0.contains("certificate-authority") }.joined(separator: "\n")
      .write(toFile: folder.path + "/public", atomically: true, encoding: .utf8)
    let etcd = ["--etcd-servers", "https://127.0.0.1:\(server.client.port)"]
    for arguments in [
      ["log", "list", "--kubeconfig", folder.path + "/public"],
      Standalone.arguments(folder.path + "/etcd", etcd),
    ] {
      try await ServerProcess(arguments, launcher: launcher).ended().expect(
        "install the ca-certificates package")
    }
    try await server.process.stop().expect(status: 0)
  }
}
