import Foundation
import Synchronization
import TestSupport
import Testing

@testable import ClusterHarness

extension Trait where Self == ConditionTrait {
  static var needsS3Server: ConditionTrait {
    .enabled(if: Command.exists("weed"), "needs SeaweedFS; tools/test installs it with micromamba")
  }
}

/// SeaweedFS on loopback, with authentication and the bucket `backups`.
final class S3Server: Sendable {
  private static let script: String = Repository.path("tools/s3-server")

  let folder: TemporaryDirectory
  private let arguments: [String]
  private let process: Mutex<ServerProcess?> = Mutex(nil)

  var credentialsFile: String { folder.path + "/credentials" }
  var endpoint: String { read("endpoint") }

  /// - Parameter arguments: Further arguments of `weed server`.
  init(arguments: [String] = []) async throws {
    folder = try TemporaryDirectory()
    self.arguments = arguments
    // The script's own search could give two servers that start together the same port.
    try (FreePorts.find(8).map(String.init).joined(separator: " ") + "\n")
      .write(toFile: folder.path + "/ports", atomically: true, encoding: .utf8)
    try await start()
  }

  /// Also restarts a stopped server, with its objects and its port.
  func start() async throws {
    try? FileManager.default.removeItem(atPath: folder.path + "/endpoint")
    let started = try ServerProcess(command: [Self.script, folder.path, "--"] + arguments)
    process.withLock { $0 = started }
    try await eventually("SeaweedFS starts") { !endpoint.isEmpty || !started.isRunning }
    try #require(started.isRunning, "\(started.output)")
  }

  func stop() async throws {
    try await process.withLock { $0 }?.stop(SIGKILL)
    removeSockets()
  }

  deinit {
    process.withLock { $0 }?.signal(SIGKILL)
    removeSockets()
  }

  /// SeaweedFS has no option for the directory of these.
  private func removeSockets() {
    let ports = read("ports").split(separator: " ").enumerated().filter { $0.offset % 2 == 1 }
    for (service, port) in zip(["master", "volume", "filer", "s3"], ports) {
      unlink("/tmp/seaweedfs-\(service)-grpc-\(port.element).sock")
    }
  }

  private func read(_ name: String) -> String {
    ((try? String(contentsOfFile: "\(folder.path)/\(name)", encoding: .utf8)) ?? "")
      .trimmingCharacters(in: .newlines)
  }
}
