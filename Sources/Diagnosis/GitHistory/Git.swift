import ChildProcesses

/// The reason why a clone cannot show the commit, as a sentence without its full stop.
package struct GitError: Error, Sendable, CustomStringConvertible {
  package let description: String

  init(_ description: String) { self.description = description }
}

/// Runs Git in one directory, without optional writes, hooks or the network.
struct Git: Sendable {
  private static let timeoutMilliseconds: Int64 = 120_000

  let directory: String
  var environment: [String: String] = [:]

  /// Returns the standard output, and throws unless Git succeeds.
  func bytes(_ arguments: [String], input: String = "") async throws -> [UInt8] {
    let result = try await run(arguments, input: input)
    guard result.exit.status == 0 else {
      let cause = result.errorText.split(separator: "\n").first ?? "it \(result.exit)"
      throw GitError("git \(arguments[0]) failed in \(directory): \(cause)")
    }
    return result.output
  }

  /// Returns the parts of the output between line breaks, or between NUL bytes with `-z`.
  func lines(_ arguments: String...) async throws -> [String] { try await lines(arguments) }

  func lines(_ arguments: [String], input: String = "") async throws -> [String] {
    try await bytes(arguments, input: input).split(separator: arguments.contains("-z") ? 0 : 10)
      .map { String(decoding: $0, as: UTF8.self) }
  }

  func succeeds(_ arguments: String...) async throws -> Bool {
    try await run(arguments, input: "").exit.status == 0
  }

  private func run(_ arguments: [String], input: String) async throws -> ChildProcess.Result {
    let unset = ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"].flatMap { ["-u", $0] }
    // Without a protocol, a partial clone cannot fetch the objects that it lacks.
    let settings = ["protocol.allow=never", "core.fsmonitor=false", "log.showSignature=false"]
    let command =
      ["env"] + unset + ["git", "-C", directory, "--no-optional-locks", "--literal-pathspecs"]
      + settings.flatMap { ["-c", $0] } + arguments
    let options = ChildProcess.Options(
      environment: environment.merging(["GIT_ALLOW_PROTOCOL": "none"]) { $1 })
    let result = try await OwnThread.value { () throws -> ChildProcess.Result in
      try ChildProcess.run(
        command, input: Array(input.utf8), timeoutMilliseconds: Self.timeoutMilliseconds, options)
    }
    guard result.exit.status != 127 else { throw GitError("git is not installed") }
    return result
  }
}
