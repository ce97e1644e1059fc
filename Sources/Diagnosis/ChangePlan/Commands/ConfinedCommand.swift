import ChildProcesses
import CommandSandbox
import Foundation
import KubernetesClient

/// A running command whose only cluster is a port on 127.0.0.1. Its output goes to standard error.
package struct ConfinedCommand: Sendable {
  private static let terminationGraceMilliseconds: Int32 = 2_000

  package let process: ChildProcess
  private let sandbox: Sandbox?
  private let input: RepeatableInput?

  /// The reason why the command must be stopped, such as a blocked connection.
  package var obstacle: String? {
    sandbox?.blocked?.description
      ?? (input?.isTruncated == true ? RepeatableInput.limitMessage : nil)
  }

  /// The caller must call `stop`.
  ///
  /// - Parameters:
  ///   - input: Nil for this process's own.
  ///   - server: The credentials for `port`.
  ///   - directory: A private directory for the command's kubeconfig and cache.
  package init(
    _ command: [String], input: RepeatableInput?, contexts: ForkContexts, isolation: Isolation,
    server: KubeConfiguration, port: Int, directory: String
  ) async throws {
    let kubeconfig = directory + "/command-kubeconfig"
    try AtomicFile.write(
      contexts.kubeconfig(for: server, port: port).text, to: kubeconfig, mode: 0o600)
    self.input = input
    let descriptor = try input?.open()
    defer { _ = descriptor.map(close) }
    let options = ChildProcess.Options(
      input: descriptor.map { .descriptor($0) } ?? .inherited, output: .descriptor(STDERR_FILENO),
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
