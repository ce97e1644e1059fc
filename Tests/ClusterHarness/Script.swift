import TestSupport

/// Runs a Python or shell script on the executable under test, for as long as it prints progress.
///
/// - Parameters:
///   - path: The script's path below `Tests`.
///   - launcher: A command that becomes the script, such as `nsenter …`.
func runScript(
  _ path: String, _ arguments: [String] = [], environment: [String: String] = [:],
  python: String = "python3", launcher: [String] = []
) async throws -> ProcessEnd {
  let interpreter = path.hasSuffix(".py") ? [python, "-B", "-u"] : []
  var environment = environment
  environment["TAFFRAIL_BINARY"] = try TaffrailBinary.path()
  return try await ServerProcess(
    command: launcher + interpreter + [Repository.path("Tests/\(path)")] + arguments,
    environment: environment
  ).completed()
}
