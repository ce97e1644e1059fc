import Foundation
import Testing

/// A network namespace with only a loopback interface, for servers whose ports are fixed.
struct PrivateNetwork: Sendable {
  static let isAvailable: Bool =
    ["unshare", "nsenter", "ip", "curl"].allSatisfy(Command.exists)
    && (try? Command.run(["unshare", "--net", "true"]))?.status == 0

  private let holder: ServerProcess

  init() async throws {
    holder = try ServerProcess(command: [
      "unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec sleep 3600",
    ])
    try await holder.printed("ready")
  }

  /// The command prefix that runs a program in the namespace.
  var launcher: [String] { ["nsenter", "--net=/proc/\(holder.pid)/ns/net"] }

  func close() { holder.signal(SIGKILL) }

  /// Sends a GET request as `client` from inside the namespace.
  func get(_ path: String, as client: APIClient) async throws -> Answer {
    let credential = try #require(client.credential)
    let curl = [
      "curl", "--disable", "--silent", "--noproxy", "*", "--insecure", "--http1.1", "--raw",
      "--include", "--cert", credential.certificate, "--key", credential.key,
      "https://127.0.0.1:\(client.port)\(path)",
    ]
    let end = try await ServerProcess(command: launcher + curl).ended()
    return try #require(Answer(Array(end.output.utf8)), "\(end)")
  }
}
