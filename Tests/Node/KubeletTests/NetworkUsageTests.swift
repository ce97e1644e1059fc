import ChildProcesses
import Glibc
import TestSupport
import Testing

@testable import Kubelet

@Suite struct NetworkUsageTests {
  /// The kernel returns /proc/net/dev a page at a time, and a page holds about 30 interfaces.
  @Test(.enabled(if: Privileges.canCreateNetworks, "needs a network namespace"))
  func readsEveryInterface() async throws {
    let script = """
      for n in $(seq 50); do echo "link add a$n type veth peer name b$n"; done | ip -batch -
      exec sleep 60
      """
    let process = try ChildProcess.start(["unshare", "--net", "sh", "-c", script])
    defer { process.terminateAndWait() }
    try await eventually { KernelFile.text("/proc/\(process.pid)/comm") == "sleep\n" }
    let names = NetworkUsage.read(process: String(process.pid)).map(\.name)
    #expect(Set(names).isSuperset(of: (1...50).flatMap { ["a\($0)", "b\($0)"] }))
  }
}
