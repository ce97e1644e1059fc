import ChildProcesses
import Foundation
import TestSupport

/// What a finished command printed, and how it ended.
struct CommandResult: CustomStringConvertible {
  var command: String
  var status: Int32
  var output: String
  var errors: String

  var description: String { "$ \(command)\n\(output)\(errors)→ \(status)" }
}

/// Runs commands as a person at a terminal would, with a bound on their time.
struct Shell: Sendable {
  var environment: [String: String] = [:]
  var directory: String?

  func run(_ arguments: [String], input: String? = nil) -> CommandResult {
    let command = arguments.joined(separator: " ")
    do {
      let result = try ChildProcess.run(
        arguments, input: Array((input ?? "").utf8),
        timeoutMilliseconds: Int64(Wait.limitSeconds * 1_000),
        .init(environment: environment, directory: directory))
      return CommandResult(
        command: command, status: result.exit.status, output: result.outputText,
        errors: result.errorText)
    } catch {
      return CommandResult(command: command, status: 127, output: "", errors: "\(error)\n")
    }
  }

  /// Runs `arguments` again and again until `isDone` holds of the result, or the wait ends.
  func until(_ arguments: [String], isDone: (CommandResult) -> Bool) -> CommandResult {
    var wait = Wait(pauses: .milliseconds(200) ... .seconds(1))
    while true {
      let result = run(arguments)
      guard !isDone(result), let pause = wait.nextPause() else { return result }
      Thread.sleep(forTimeInterval: pause / .seconds(1))
    }
  }
}
