import ChildProcesses
import CommandSandbox
import Foundation
import KubernetesClient

/// A running command whose only cluster is a port on 127.0.0.1. Its output goes to standard error.
package struct ConfinedCommand: Sendable {
  private static let terminationGraceMilliseconds: Int32 = 2_000

  package let process: ChildProcess
  private let sandbox: Sandbox?

  /// The first connection that the command was denied.
  package var blocked: BlockedConnection? { sandbox?.blocked }

  /// The caller must call `stop`.
  ///
  /// - Parameters:
  ///   - server: The credentials for `port`.
  ///   - directory: A private directory for the command's kubeconfig and cache.
  package init(
    _ command: [String], input: ChildProcess.Stream, contexts: ForkContexts, isolation: Isolation,
    server: KubeConfiguration, port: Int, directory: String
  ) async throws {
    let kubeconfig = directory + "/command-kubeconfig"
    try AtomicFile.write(
      contexts.kubeconfig(for: server, port: port).text, to: kubeconfig, mode: 0o600)
    if case .descriptor(let file) = input { lseek(file, 0, SEEK_SET) }
    let options = ChildProcess.Options(
      input: input, output: .descriptor(STDERR_FILENO),
      environment: CommandIsolation.overrides(
        of: ProcessInfo.processInfo.environment, kubeconfig: kubeconfig,
        cacheDirectory: directory + "/cache"), hasOwnSession: true)
    if isolation == .enforced {
      Sandbox.adoptOrphans()
      sandbox = try await Sandbox(command, options, forkPort: port, kubeconfigs: contexts.paths)
    } else {
      sandbox = nil
    }
    process = try sandbox?.process ?? ChildProcess.start(command, options)
  }

  /// Ends the command and whatever it started in its process group.
  package func stop() async {
    await Self.endGroup(of: process)
    sandbox?.stop()
  }

  /// - Parameter process: The leader of a process group.
  package static func endGroup(of process: ChildProcess) async {
    guard kill(-process.pid, SIGTERM) == 0 else { return }
    await OwnThread.value {
      _ = process.wait(timeoutMilliseconds: terminationGraceMilliseconds)
      kill(-process.pid, SIGKILL)
      process.wait()
    }
  }
}
