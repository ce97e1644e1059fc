import Foundation

extension ClusterConfiguration {
  /// Reads the file at `path`.
  ///
  /// - Throws: `ConfigurationError` with every mistake found, or saying why it can't be read.
  public static func load(path: String) throws -> ClusterConfiguration {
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
    return try parse(yaml: try ConfigurationEncoding.decode(data, path: path), path: path)
  }
}
