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
    "the whole cluster is frozen": """
    sleep 60 & if [ -e "$0/freezer.state" ]; then echo FROZEN >"$0/../../freezer.state"; fi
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

  /// With cgroup v1, a process that another's cgroup freezes outlasts SIGKILL. With v2 it ends.
  @Test func aSurvivorIsAnError() async throws {
    let runtime = try TestNode(number: 73).runtime
    let isV1 = access("/sys/fs/cgroup/freezer", F_OK) == 0
    let cgroup = "/sys/fs/cgroup\(isV1 ? "/pids" : "")\(runtime.cgroupParent)/pod"
    let freezer = isV1 ? "/sys/fs/cgroup/freezer/taffrail-survivor-\(getpid())" : cgroup
    let state = "\(freezer)/\(isV1 ? "freezer.state" : "cgroup.freeze")"
    func write(_ text: String, to path: String) throws {
      try text.write(toFile: path, atomically: false, encoding: .utf8)
    }
    let process = try ChildProcess.start(["sleep", "600"])
    defer {
      try? write("THAWED", to: state)
      process.terminateAndWait()
      rmdir(freezer)
    }
    for folder in [cgroup, freezer] {
      try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
      try write("\(process.pid)", to: "\(folder)/cgroup.procs")
    }
    try write(isV1 ? "FROZEN" : "1", to: state)
    if isV1 {
      while !KernelFile.text(state).hasPrefix("FROZEN") {
        try await Task.sleep(for: .milliseconds(10))
      }
      await #expect(throws: NodeRuntime.Survivors(ids: [process.pid])) {
        try await runtime.destroy(removingState: false)
      }
      try write("THAWED", to: state)
    }
    try await runtime.destroy(removingState: true)
    #expect(access(cgroup, F_OK) != 0)
  }
}
