import ClusterConfiguration
import Foundation
import LogTools

/// A file or directory that this user may not read.
///
/// `FileManager.fileExists` is false for everything inside such a directory, so a command checks
/// for a denial before it concludes that something is missing.
struct ReadDenial: Error, CustomStringConvertible {
  /// The path that denies access: the requested one, or a directory above it.
  let path: String
  /// A further next step, such as "pass --kubeconfig FILE".
  var alternative: String?

  /// Returns nil if `requested` is readable, or fails for another reason, such as its absence.
  init?(_ requested: String) {
    var status = stat()
    let isDirectory = stat(requested, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    guard faccessat(AT_FDCWD, requested, isDirectory ? R_OK | X_OK : R_OK, AT_EACCESS) != 0,
      errno == EACCES
    else { return nil }
    var visible = URL(fileURLWithPath: requested).standardized.path
    while lstat(visible, &status) != 0, visible.count > 1 {
      visible = (visible as NSString).deletingLastPathComponent
    }
    path = visible
  }

  var description: String {
    var status = stat()
    let isKnown = stat(path, &status) == 0
    let kind = isKnown && status.st_mode & S_IFMT == S_IFREG ? "file" : "directory"
    let step =
      switch status.st_uid {
      case geteuid(): "change its permissions"
      case 0: "run this command as root"
      default: "run this command as its owner (UID \(status.st_uid)) or as root"
      }
    return "\(TerminalText.escaped(path)): permission denied: this user may not read the \(kind); "
      + step + (alternative.map { ", or \($0)" } ?? "")
  }

  /// Throws the first denial among `paths`. Missing paths pass.
  static func check(_ paths: [String]) throws {
    for path in paths {
      if let denial = ReadDenial(path) { throw denial }
    }
  }

  /// Checks a server's data directory, a recording or a backup file.
  static func check(data path: String) throws {
    try check([path] + ["recording", "log", "projection.sqlite"].map { "\(path)/\($0)" })
  }

  /// Checks the directory of a local cluster or a host, and the entries that show its state.
  static func check(home: TaffrailHome) throws {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: home.path)) ?? []
    let replicas = names.filter { $0.wholeMatch(of: /server-\d+/) != nil }.sorted()
    try check(
      [home.path, home.hostFile, home.pkiFolder, home.runFolder]
        + replicas.map { "\(home.path)/\($0)" })
  }
}

extension TaffrailHome {
  /// Like `host()`, but throws if this user may not read the directory.
  static func readableHost() throws -> TaffrailHome {
    let home = host()
    try ReadDenial.check(home: home)
    return home
  }
}
