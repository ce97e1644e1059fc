import ChildProcesses
import Crypto
import Foundation
import Logging

/// Keeps one value per pod in the pod's directory, durably.
///
/// A file is a header line with a version and a checksum, followed by JSON. Each has a copy, so
/// corruption of one loses nothing.
struct PodCheckpoints<Value: Codable & Sendable>: Sendable {
  struct Contents: Sendable {
    var values: [String: Value] = [:]
    /// The UIDs of the pods whose file and copy are both corrupt.
    var corrupt: Set<String> = []
  }

  var podsDirectory: String
  var fileName: String
  var logger: Logger

  func path(of uid: String) -> String { "\(podsDirectory)/\(uid)/\(fileName)" }

  /// Reads the checkpoints of all pods, and restores a file or copy from its twin.
  func load() -> Contents {
    var contents = Contents()
    let files = FileManager.default
    for uid in (try? files.contentsOfDirectory(atPath: podsDirectory)) ?? [] {
      let paths = paths(of: uid)
      guard paths.contains(where: files.fileExists(atPath:)) else { continue }
      let found = paths.map { files.contents(atPath: $0).map(Array.init) }
      let values = found.map { $0.flatMap(Self.decode) }
      guard let good = values.firstIndex(where: { $0 != nil }), let bytes = found[good] else {
        logger.error("checkpoint \(paths[0]) and its copy are corrupt; the pod keeps running")
        contents.corrupt.insert(uid)
        continue
      }
      contents.values[uid] = values[good]
      for index in paths.indices where found[index] != bytes {
        if found[index] != nil, values[index] == nil {
          logger.error("checkpoint \(paths[index]) is corrupt; restoring it from \(paths[good])")
        }
        do { try AtomicFile.write(bytes: bytes, to: paths[index], mode: 0o600) } catch {
          logger.error("cannot restore a checkpoint: \(error)")
        }
      }
    }
    return contents
  }

  /// Returns once the value is on disk. Calls for one pod must not overlap.
  func save(_ value: Value, of uid: String) async throws {
    let bytes = try Self.encode(value)
    try await OwnThread.value { () throws in
      try FileManager.default.createDirectory(
        atPath: "\(podsDirectory)/\(uid)", withIntermediateDirectories: true)
      for path in paths(of: uid) { try AtomicFile.write(bytes: bytes, to: path, mode: 0o600) }
    }
  }

  /// Returns once the removal is on disk: a checkpoint that came back after a power loss would
  /// claim devices that another pod has by then.
  func remove(of uid: String) async throws {
    try await OwnThread.value { () throws in
      for path in paths(of: uid).reversed() where FileManager.default.fileExists(atPath: path) {
        try FileManager.default.removeItem(atPath: path)
      }
      let directory = open("\(podsDirectory)/\(uid)", O_RDONLY | O_CLOEXEC)
      guard directory >= 0 else { return }
      fsync(directory)
      close(directory)
    }
  }

  static func encode(_ value: Value) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    let body = Array(try encoder.encode(value))
    return header(for: body) + body
  }

  /// Returns nil for corrupt bytes or an unknown version.
  static func decode(_ bytes: [UInt8]) -> Value? {
    guard let end = bytes.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
    let body = Array(bytes[(end + 1)...])
    guard bytes[...end].elementsEqual(header(for: body)) else { return nil }
    return try? JSONDecoder().decode(Value.self, from: Data(body))
  }

  private static func header(for body: [UInt8]) -> [UInt8] {
    let checksum = SHA256.hash(data: body).map { String(format: "%02x", $0) }.joined()
    return Array("taffrail-checkpoint 1 \(checksum)\n".utf8)
  }

  private func paths(of uid: String) -> [String] { [path(of: uid), "\(path(of: uid)).copy"] }
}
