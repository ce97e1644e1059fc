import ChildProcesses
import Foundation
import PodNetwork

/// The directories into which network add-ons install their CNI configuration and plugins.
public struct HostCNI: Sendable, Hashable {
  var configurationDirectory: String = ExternalRuntime.defaultCNIDirectory
  var pluginDirectory: String = "/opt/cni/bin"
  /// The directory of the distribution's plugins.
  var packagedDirectory: String = CNIPlugins.directory()

  /// Describes the standard directories.
  public init() {}

  /// Creates the directories, which containerd must find to watch them, and supplies `loopback`.
  ///
  /// containerd runs that plugin for every sandbox, but not every add-on installs it. It is copied
  /// rather than linked, because installers see only this directory of the host.
  ///
  /// - Parameter record: The file that remembers the copy for `removeCopiedPlugin`.
  func prepare(record: String) throws {
    let files = FileManager.default
    for directory in [configurationDirectory, pluginDirectory] {
      try files.createDirectory(
        atPath: directory, withIntermediateDirectories: true,
        attributes: [.posixPermissions: 0o755])
    }
    let target = "\(pluginDirectory)/loopback"
    guard !files.fileExists(atPath: target),
      let plugin = files.contents(atPath: "\(packagedDirectory)/loopback")
    else { return }
    try AtomicFile.write(bytes: Array(plugin), to: target, mode: 0o755)
    try AtomicFile.write("\(target)\n\(Self.identity(of: target))\n", to: record, mode: 0o644)
  }

  /// Deletes the plugin that `prepare` copied, unless an add-on has replaced it.
  static func removeCopiedPlugin(record: String) {
    let lines = KernelFile.text(record).split(separator: "\n").map(String.init)
    if lines.count == 2, identity(of: lines[0]) == lines[1] { unlink(lines[0]) }
  }

  /// Returns a text that changes when the file is written or replaced.
  private static func identity(of path: String) -> String {
    var status = stat()
    guard lstat(path, &status) == 0 else { return "" }
    return "\(status.st_ino) \(status.st_size) \(status.st_mtim.tv_sec).\(status.st_mtim.tv_nsec)"
  }
}
