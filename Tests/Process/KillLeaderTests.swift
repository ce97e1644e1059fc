import Foundation
import JSONDocument
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct KillLeaderTests {
  private static let hasNamespaces =
    (try? Command.run(["unshare", "--pid", "--fork", "--mount-proc", "true"]))?.status == 0

  /// The leader runs in a PID namespace, under the pid that a bystander has outside it.
  @Test(.enabled(if: hasNamespaces, "needs root"))
  func sparesLocalProcessWithThePidOfARemoteLeader() async throws {
    let home = try ServerHome(ids: [1])
    let bystander = try ServerProcess(command: ["sleep", "600"])
    defer { bystander.signal(SIGKILL) }
    let script = "echo \(bystander.pid - 1) >/proc/sys/kernel/ns_last_pid; \"$@\"; exit"
    let server = try ServerProcess(
      ["server", "--config", home.configuration, "--id", "1"], environment: home.environment,
      launcher: [
        "unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script, "sh",
      ])
    defer { server.signal(SIGKILL) }
    try await server.printed("serving")
    try await home.client(1).untilReady(server)
    let endpoint = try ServerProcess(
      ["endpoint", "--config", home.configuration], environment: home.environment)
    defer { endpoint.signal(SIGKILL) }
    try await endpoint.printed("listening")
    let status = try await home.client(1).get("/taffrail/status")
    try #require(status.json["pid"]?.intValue == Int64(bystander.pid))

    try await ServerProcess(
      ["cluster", "kill-leader", "--config", home.configuration], environment: home.environment
    ).ended().expect("is not a process of this host")
    #expect(bystander.isRunning && server.isRunning)
  }
}
