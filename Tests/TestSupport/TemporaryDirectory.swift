import Foundation

/// A directory for one test, removed with the instance.
public final class TemporaryDirectory: Sendable {
  /// Short, because the paths of Unix sockets below it have at most 107 bytes.
  public let path: String =
    FileManager.default.temporaryDirectory.path + "/taffrail-test-"
    + String(UInt64.random(in: 0 ... .max), radix: 36)

  public init() throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }

  /// Returns the contents of every file below `directory`, by relative path.
  public static func contents(_ directory: String, except: Set<String> = []) -> [String: Data] {
    var found: [String: Data] = [:]
    for name in names(in: directory) where !except.contains(name) {
      found[name] = FileManager.default.contents(atPath: "\(directory)/\(name)")
    }
    return found
  }

  /// Returns the files below `directory` that contain one of `texts`.
  public static func files(in directory: String, containing texts: [String]) -> [String] {
    names(in: directory).filter { name in
      guard let data = FileManager.default.contents(atPath: "\(directory)/\(name)") else {
        return false
      }
      return texts.contains { data.range(of: Data($0.utf8)) != nil }
    }
  }

  private static func names(in directory: String) -> [String] {
    FileManager.default.enumerator(atPath: directory)?.compactMap { $0 as? String } ?? []
  }
}
