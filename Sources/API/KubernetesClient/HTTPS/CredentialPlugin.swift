import ChildProcesses
import Foundation
import Logging

/// The result of one run of a credential plugin. Instances are compared by identity.
final class IssuedCredential: Sendable {
  let token: String?
  /// PEM; set together with `key`.
  let certificate: [UInt8]?
  let key: [UInt8]?
  /// Nil if the credential is valid until a server rejects it.
  let expiry: Date?

  init(token: String?, certificate: [UInt8]?, key: [UInt8]?, expiry: Date?) {
    self.token = token
    self.certificate = certificate
    self.key = key
    self.expiry = expiry
  }
}

/// Runs an `exec` credential plugin and caches its result.
///
/// All copies of a `KubeConfiguration` share one instance, and concurrent requests share one run,
/// so the user logs in once however many servers a command contacts.
actor CredentialPlugin {
  private static let maximumOutputBytes: Int = 1 << 20

  private let command: ExecCommand
  private var cached: IssuedCredential?
  private var running: Task<IssuedCredential, any Error>?

  init(_ command: ExecCommand) { self.command = command }

  /// Returns the cached credential, or runs the plugin if it has expired. There is no timeout,
  /// because a login may wait for the user.
  ///
  /// - Throws: `KubeConfigurationError` if the plugin fails.
  func credential() async throws -> IssuedCredential {
    if let cached, cached.expiry.map({ $0 > Date() }) ?? true { return cached }
    let task =
      running
      ?? Task { [command] in
        let warning = Task { try await Self.warnWhileRunning(command) }
        defer {
          warning.cancel()
          running = nil
        }
        let issued = try await OwnThread.value { try Self.run(command) }
        cached = issued
        return issued
      }
    running = task
    return try await task.value
  }

  /// Drops a credential that a server has rejected, unless it was already replaced.
  func discard(_ rejected: IssuedCredential) {
    if cached === rejected { cached = nil }
  }

  private static func warnWhileRunning(_ command: ExecCommand) async throws {
    try await Task.sleep(for: .seconds(15))
    while true {
      Logger(label: "taffrail.credentials").warning(
        "\(command.error("has not finished, and requests wait for it; log in, or end its process"))"
      )
      try await Task.sleep(for: .seconds(300))
    }
  }

  private static func run(_ command: ExecCommand) throws -> IssuedCredential {
    let isInteractive = try command.isInteractive(hasTerminal: isatty(STDIN_FILENO) == 1)
    let options = ChildProcess.Options(
      input: isInteractive ? .inherited : .none, errors: .inherited,
      environment: command.environment(isInteractive: isInteractive))
    let result: ChildProcess.Result
    do {
      result = try ChildProcess.output(
        of: [command.program] + command.arguments, maximumBytes: maximumOutputBytes, options)
    } catch {
      guard error.isNotFound else { throw command.error("cannot be started: \(error)") }
      let hint = command.installHint?.components(separatedBy: .controlCharacters)
        .filter { !$0.isEmpty }.joined(separator: " ")
      throw command.error("is not installed" + (hint.map { ": \($0)" } ?? ""))
    }
    guard result.output.count <= maximumOutputBytes else {
      throw command.error("printed more than \(maximumOutputBytes >> 20) MiB")
    }
    guard result.exit == .exited(0) else { throw command.error("failed: \(result.exit)") }
    return try command.credential(in: result.output)
  }
}
