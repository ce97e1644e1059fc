import Crypto
import Foundation

/// One version of a file in the manifests directory. Its methods block.
struct ManifestFile: Sendable, Hashable {
  static let maximumBytes: Int = 32 << 20
  static let maximumEntries: Int = 10_000

  /// The path relative to the manifests directory.
  var name: String
  var size: Int
  /// Differs after a rewrite or a replacement, even one that keeps the modification time.
  var identity: [UInt64]

  struct Content: Sendable {
    var manifests: [Manifest]
    /// The SHA-256 of the file's bytes.
    var digest: String
    /// The parts of the text that are ignored.
    var warnings: [String] = []
  }

  static func digest(of bytes: [UInt8]) -> String {
    SHA256.hash(data: bytes).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
  }

  /// Lists the manifests below `directory` by name; none if it does not exist.
  ///
  /// Skips hidden entries, files with a `.skip` marker, and links to directories.
  static func list(in directory: String) throws(ManifestError) -> [ManifestFile] {
    guard access(directory, F_OK) == 0 else { return [] }
    var files: [ManifestFile] = []
    var pending = [""]
    var count = 0
    while let prefix = pending.popLast() {
      guard
        let entries = try? FileManager.default.contentsOfDirectory(atPath: "\(directory)/\(prefix)")
      else { throw ManifestError("cannot list \(directory)/\(prefix); check its permissions") }
      count += entries.count
      guard count <= maximumEntries else {
        throw ManifestError("\(directory) has more than \(maximumEntries) entries; remove some")
      }
      let names = Set(entries)
      for entry in entries where !entry.hasPrefix(".") && !names.contains(entry + ".skip") {
        let path = "\(directory)/\(prefix)\(entry)"
        var status = stat()
        if lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR {
          pending.append("\(prefix)\(entry)/")
        } else if [".yaml", ".yml", ".json"].contains(where: entry.lowercased().hasSuffix) {
          // A broken link stays listed, so that reading it reports the error.
          guard stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else { continue }
          files.append(
            ManifestFile(
              name: prefix + entry, size: Int(status.st_size),
              identity: [
                UInt64(status.st_ino), UInt64(truncatingIfNeeded: status.st_ctim.tv_sec),
                UInt64(truncatingIfNeeded: status.st_ctim.tv_nsec),
              ]))
        }
      }
    }
    return files.sorted { $0.name < $1.name }
  }

  func read(in directory: String) throws(ManifestError) -> Content {
    guard size <= Self.maximumBytes else {
      throw ManifestError("the file is larger than \(Self.maximumBytes >> 20) MiB; split it")
    }
    let data: Data
    do { data = try Data(contentsOf: URL(fileURLWithPath: "\(directory)/\(name)")) } catch {
      throw ManifestError("cannot read the file: \(error.localizedDescription)")
    }
    let bytes = Array(data)
    var warnings: [String] = []
    let manifests = try Manifest.parse(bytes) { warnings.append($0) }
    return Content(manifests: manifests, digest: Self.digest(of: bytes), warnings: warnings)
  }
}
