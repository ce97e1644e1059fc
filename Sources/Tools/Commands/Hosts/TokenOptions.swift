import ArgumentParser
import ClusterConfiguration
import Foundation
import HostEnrollment
import UserText

/// The join tokens of `init` and `join`, from flags, files or the environment.
struct TokenOptions: ParsableArguments {
  @Option(
    help: """
      For init, a pre-shared token that admits servers and workers. For join, that token or one \
      from `taffrail token create` (default: $TAFFRAIL_TOKEN).
      """)
  var token: String?
  @Option(help: ArgumentHelp("File that holds the value of --token.", valueName: "file"))
  var tokenFile: String?
  @Option(
    help: ArgumentHelp(
      "Pre-shared token that admits only workers (default: $TAFFRAIL_WORKER_TOKEN).",
      valueName: "token"))
  var workerToken: String?
  @Option(help: ArgumentHelp("File that holds the value of --worker-token.", valueName: "file"))
  var workerTokenFile: String?

  func validate() throws {
    guard token == nil || tokenFile == nil, workerToken == nil || workerTokenFile == nil else {
      throw ValidationError("a token is given both as a value and as a file; remove one of them")
    }
  }

  /// Returns the tokens that `init` creates.
  ///
  /// - Parameter lifetimeSeconds: Nil for tokens that do not expire.
  func records(
    lifetimeSeconds: Int?, environment: [String: String] = ProcessInfo.processInfo.environment
  ) throws -> [TokenRecord] {
    // The variable may be left over from a `join`.
    let inherited = Self.variable(.server, environment).flatMap {
      JoinToken(parsing: $0) == nil ? $0 : nil
    }
    let texts: [(role: TokenRecord.Role, text: String?)] = [
      (.server, try given(.server) ?? inherited),
      (.worker, try given(.worker) ?? Self.variable(.worker, environment)),
    ]
    let expiry = lifetimeSeconds.map { Date() + TimeInterval($0) }
    var records: [TokenRecord] = []
    for case (let role, let text?) in texts {
      do {
        records.append(
          TokenRecord(token: try JoinToken(preshared: text), role: role, expiry: expiry))
      } catch let weakness as WeakTokenError {
        throw ValidationError(
          "the \(role.rawValue) token \(weakness); use the output of `taffrail token generate`")
      }
    }
    guard Set(records.map(\.id)).count == records.count else {
      throw ValidationError(
        "--token and --worker-token must differ, or every worker could join as a server; run "
          + "`taffrail token generate` for each")
    }
    return records
  }

  /// Whether a flag or a variable gives a token.
  var isGiven: Bool {
    let variables = [.server, .worker].map {
      Self.variable($0, ProcessInfo.processInfo.environment)
    }
    return ([token, tokenFile, workerToken, workerTokenFile] + variables).contains { $0 != nil }
  }

  /// Returns the token with which a host joins.
  func joining(
    asServer: Bool, environment: [String: String] = ProcessInfo.processInfo.environment
  ) throws -> JoinToken {
    let roles: [TokenRecord.Role] = asServer ? [.server] : [.server, .worker]
    var found: String?
    for role in roles where found == nil { found = try given(role) }
    guard let text = found ?? roles.compactMap({ Self.variable($0, environment) }).first else {
      throw ValidationError(
        "--token is required; give the pre-shared token of `taffrail init`, or run `taffrail token "
          + "create\(asServer ? " --server" : "")` on a server")
    }
    do { return try JoinToken(parsing: text) ?? JoinToken(preshared: text) } catch is WeakTokenError
    {
      throw ValidationError(
        "the token is malformed; copy the whole token that `taffrail token create` printed, or "
          + "that `taffrail init` was given")
    }
  }

  /// Parses the value of a flag for a duration; nil for 0.
  static func seconds(_ text: String, flag: String) throws -> Int? {
    guard let seconds = text == "0" ? 0 : ClusterConfiguration.seconds(parsing: text),
      seconds <= 3_650 * 86_400
    else {
      throw ValidationError("\(flag) must be a duration such as 15m or 7d, up to 3650d, or 0")
    }
    return seconds == 0 ? nil : seconds
  }

  private func given(_ role: TokenRecord.Role) throws -> String? {
    let (value, file) = role == .server ? (token, tokenFile) : (workerToken, workerTokenFile)
    return try value ?? file.map(UserText.readSmall)
  }

  private static func variable(_ role: TokenRecord.Role, _ environment: [String: String]) -> String?
  {
    environment[role == .server ? "TAFFRAIL_TOKEN" : "TAFFRAIL_WORKER_TOKEN"].flatMap {
      $0.isEmpty ? nil : $0
    }
  }
}
