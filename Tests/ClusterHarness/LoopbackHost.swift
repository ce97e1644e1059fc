import Foundation
import TestSupport
import Testing

/// A host without a node on a loopback address of its own.
struct LoopbackHost {
  let name: String
  var address: String
  let home: String
  private let ports: [Int]

  init(_ name: String, _ number: Int, in folder: TemporaryDirectory, directory: String? = nil)
    throws
  {
    self.name = name
    address = "127.0.0.\(number)"
    home = "\(folder.path)/\(directory ?? name)"
    ports = try FreePorts.find(3)
  }

  var url: String { "https://\(address):\(ports[0])" }
  /// Ignores backups, which `reset` keeps. A server writes its first one after a minute.
  var isAbsent: Bool {
    !FileManager.default.fileExists(atPath: home)
      || (try? FileManager.default.contentsOfDirectory(atPath: home)) == ["backups"]
  }

  var options: [String] {
    ["--no-node", "--no-start", "--name", name, "--address", address]
      + zip(["--api-port", "--peer-port", "--proxy-port"], ports).flatMap { [$0, String($1)] }
  }

  func start(_ arguments: [String] = ["run"]) throws -> ServerProcess {
    try ServerProcess(arguments, environment: ["TAFFRAIL_HOME": home])
  }

  func taffrail(_ arguments: [String]) async throws -> ProcessEnd {
    try await start(arguments).ended()
  }

  func token(_ options: String...) async throws -> String {
    let end = try await taffrail(["token", "create", "--quiet"] + options)
    try #require(end.status == 0, "\(end)")
    return end.output.trimmingCharacters(in: .newlines)
  }

  func join(_ url: String, _ token: String, _ flags: String...) async throws -> ProcessEnd {
    try await taffrail(["join", url, "--token", token] + options + flags)
  }

  /// Configures the host as the first server of a cluster without controllers.
  func initialize(_ flags: String...) async throws {
    try await taffrail(["init", "--controllers", "none"] + options + flags).expect(status: 0)
  }

  /// Joins the cluster of `server` and starts; a server returns once it votes.
  func start(joining server: LoopbackHost, asServer: Bool) async throws -> ServerProcess {
    let token = try await server.token("--server")
    try await taffrail(
      ["join", server.url, "--token", token] + options + (asServer ? ["--server"] : [])
    )
    .expect(status: 0)
    let process = try start()
    try await process.printed(asServer ? "server is a voter" : " is ready")
    return process
  }

  /// Copies the data directory of `original`, as a clone of its disk would have it on this machine.
  func copyDisk(of original: LoopbackHost) async throws {
    // A running server's files come and go, and its processes do not exist on a clone.
    let script = #"""
      mkdir -p "$1" && { tar -C "$0" --exclude ./run -c . || [ $? = 1 ]; } | tar -C "$1" -x
      echo '{"firmwareUUID": "other", "machineID": "other"}' >"$1/machine.json"
      """#
    try await ServerProcess(command: ["sh", "-ec", script, original.home, home]).ended()
      .expect(status: 0)
  }

  /// The names of the supervised processes that have a pid file.
  var processNames: [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: home + "/run")) ?? [])
      .filter { $0.hasSuffix(".pid") && $0 != "supervisor.pid" }
  }

  /// The names in the data directory.
  var entries: [String] { Self.entries(of: home) }

  /// Lists a data directory without the backups, whose presence depends on the time.
  static func entries(of home: String) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: home)) ?? []).filter { $0 != "backups" }
  }

  /// Creates a volume directory with one file, and returns that file's path.
  func makeVolume() throws -> String {
    let directory = "\(home)/node/kubelet/volumes/pvc-1"
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    try Data("precious".utf8).write(to: URL(fileURLWithPath: directory + "/file"))
    return directory + "/file"
  }

  /// A client of this host's proxy with the administrator's credentials of `server`.
  func client(as server: LoopbackHost) -> APIClient {
    APIClient(port: ports[2], credential: server.client().credential)
  }

  /// A client of the host's local proxy.
  func client(_ credential: String = "admin") -> APIClient {
    let path = "\(home)/pki/\(credential)"
    return APIClient(
      port: ports[2], credential: .init(certificate: path + ".crt", key: path + ".key"))
  }
}

/// Runs `body`, then stops the hosts that it started, whose servers would outlive a SIGKILL.
func withHosts(_ body: (TemporaryDirectory, inout [ServerProcess]) async throws -> Void)
  async throws
{
  let folder = try TemporaryDirectory()
  var running: [ServerProcess] = []
  var failure: (any Error)?
  do { try await body(folder, &running) } catch { failure = error }
  for process in running { process.signal(SIGTERM) }
  for process in running { _ = try await process.ended() }
  withExtendedLifetime(folder) {}
  if let failure { throw failure }
}
