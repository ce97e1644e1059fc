import Foundation

extension ClusterConfiguration {
  /// Reads the file at `path`: a `cluster.conf`, or the `host.json` of a host.
  ///
  /// - Throws: `ConfigurationError` with every mistake found, or saying why it can't be read.
  public static func load(path: String) throws -> ClusterConfiguration {
    let url = URL(fileURLWithPath: path)
    if url.lastPathComponent == TaffrailHome.hostFileName {
      return try load(hostHome: TaffrailHome(path: url.deletingLastPathComponent().path))
    }
    return try parse(yaml: try text(ofFile: path), path: path)
  }

  /// Reads a file of cluster settings; see `parse(settings:path:)`.
  public static func load(settingsFile path: String) throws -> ClusterConfiguration {
    try parse(settings: try text(ofFile: path), path: path)
  }

  private static func text(ofFile path: String) throws -> String {
    func failure(_ message: String) -> ConfigurationError {
      ConfigurationError(path: path, problems: [.init(line: 0, key: "", message: message)])
    }
    let data: Data
    do {
      // A device or a huge file given by mistake must not be read whole.
      let handle = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
      defer { try? handle.close() }
      data = try handle.read(upToCount: maximumFileBytes + 1) ?? Data()
    } catch {
      let reason = FileManager.default.fileExists(atPath: path) ? "cannot be read" : "is missing"
      throw failure("the file \(reason); specify another with --config FILE")
    }
    guard data.count <= maximumFileBytes else { throw failure(fileTooLarge) }
    return try ConfigurationEncoding.decode(data, path: path)
  }
}
