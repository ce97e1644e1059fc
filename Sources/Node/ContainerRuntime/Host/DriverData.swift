import Foundation

/// The files that drivers keep in a kubelet's `plugins` directory. Some store volumes there, so
/// they count as user data.
public enum DriverData {
  /// The subdirectory with the kubelet's own staging paths and records.
  private static let kubeletEntry: String = "kubernetes.io"

  /// Returns the entries of `plugins` that hold more than sockets and empty directories, sorted.
  public static func paths(kubeletDirectory: String) -> [String] {
    let plugins = "\(kubeletDirectory)/plugins"
    let mounted = Set(MountTable.mountPoints(below: plugins))
    return entries(MountTable.realPath(plugins))
      .filter { $0 != kubeletEntry && holdsData("\(MountTable.realPath(plugins))/\($0)", mounted) }
      .sorted().map { "\(plugins)/\($0)" }
  }

  /// Skips mounts, whose files are stored elsewhere and whose server may hang.
  private static func holdsData(_ path: String, _ mounted: Set<String>) -> Bool {
    var status = stat()
    guard !mounted.contains(path), lstat(path, &status) == 0 else { return false }
    guard status.st_mode & S_IFMT == S_IFDIR else { return status.st_mode & S_IFMT != S_IFSOCK }
    return entries(path).contains { holdsData("\(path)/\($0)", mounted) }
  }

  private static func entries(_ directory: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
  }
}
