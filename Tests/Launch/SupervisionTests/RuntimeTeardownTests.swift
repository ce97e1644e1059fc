import ChildProcesses
import Foundation
import Supervision
import Testing

@testable import ContainerRuntime

/// States that the real runtime is in for only milliseconds, made to last by scripts in its place.
@Suite(
  .enabled("needs a machine that can run containers") { try await ContainerProbe.passes.value })
struct RuntimeTeardownTests {
  /// Each gets the pod's cgroup, and the arguments by which a shim or runc is known.
  private static let scripts: [String: String] = [
    "a shim starts containers": """
    while :; do sh -c 'echo 0 >"$0/cgroup.procs"; exec sleep 60' "$0" "$3" "$4"; done
    """,
    "runc has frozen a container": """
    sleep 60 & if [ -e "$0/freezer.state" ]; then echo FROZEN >"$0/freezer.state"; fi
    echo $! >"$0/cgroup.procs"; wait
    """,
  ]

  @Test(arguments: scripts.keys.sorted()) func noProcessOfAPodSurvives(state: String) async throws {
    let runtime = try TestNode(number: 72).runtime
    let hierarchy = access("/sys/fs/cgroup/freezer", F_OK) == 0 ? "/freezer" : ""
    let cgroup = "/sys/fs/cgroup\(hierarchy)\(runtime.cgroupParent)/pod"
    try FileManager.default.createDirectory(atPath: cgroup, withIntermediateDirectories: true)
    let script = try #require(Self.scripts[state])
    let shim = try ChildProcess.start([
      "sh", "-c", script, cgroup, "-address", runtime.ownSocketPath, "--root",
      "\(runtime.runDirectory)/runc/k8s.io",
    ])
    defer { shim.terminateAndWait() }
    while shim.isRunning, KernelFile.text("\(cgroup)/cgroup.procs").isEmpty {
      try await Task.sleep(for: .milliseconds(10))
    }
    #expect(shim.isRunning)
    try await runtime.destroy(removingState: true)
    #expect(access(cgroup, F_OK) != 0, "left: \(KernelFile.text("\(cgroup)/cgroup.procs"))")
  }
}
