import Glibc

/// A short alias of a path, valid while this object exists. A socket address holds only 107 bytes.
final class ShortPath: Sendable {
  /// `O_PATH`, which Glibc does not export.
  private static let pathOnly: Int32 = 0o10000000

  private let descriptor: Int32

  init(_ path: String) throws(PluginError) {
    let opened = open(path, Self.pathOnly | O_CLOEXEC)
    guard opened >= 0 else {
      throw PluginError(.unavailable, "cannot open \(path): \(String(cString: strerror(errno)))")
    }
    descriptor = opened
  }

  var alias: String { "/proc/self/fd/\(descriptor)" }

  deinit { close(descriptor) }
}
