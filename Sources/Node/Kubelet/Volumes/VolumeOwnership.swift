import Glibc
import JSONDocument
import KubernetesCore

/// Gives a volume's files to the group of the pod's `fsGroup`, as upstream does.
struct VolumeOwnership: Sendable {
  var group: gid_t
  /// `fsGroupChangePolicy: OnRootMismatch`: only where the volume itself is not as it should be.
  var onlyOnMismatch = false

  /// Nil: the pod asks for no group.
  init?(_ pod: CoreV1.Pod) {
    let context = pod.json.at("spec", "securityContext")
    guard let group = context?["fsGroup"]?.intValue else { return nil }
    self.group = gid_t(truncatingIfNeeded: group)
    onlyOnMismatch = context?["fsGroupChangePolicy"] == "OnRootMismatch"
  }

  /// The bits that a mode gets, so that the group can use the file. Pure.
  static func mode(_ mode: mode_t, isDirectory: Bool, isReadOnly: Bool) -> mode_t {
    mode | (isReadOnly ? 0o440 : 0o660) | (isDirectory ? 0o2110 : 0)
  }

  /// Goes through the whole volume, without following a link.
  func apply(to path: String, isReadOnly: Bool = false) throws(FileProblem) {
    let root = try OpenFile(path: path)
    let status = try root.status()
    let wanted = Self.mode(status.st_mode & 0o7777, isDirectory: true, isReadOnly: isReadOnly)
    if onlyOnMismatch, status.st_gid == group, status.st_mode & 0o7777 == wanted { return }
    try apply(to: root, isReadOnly)
  }

  private func apply(to file: OpenFile, _ isReadOnly: Bool) throws(FileProblem) {
    let kind = try file.kind()
    file.give(to: group)
    if kind == .link { return }
    if kind == .directory {
      for name in try file.entries() {
        do throws(FileProblem) {
          try apply(to: try file.child(bytes: name), isReadOnly)
        } catch  where error.code == ENOENT {
          // Removed meanwhile by whoever uses the volume.
          continue
        }
      }
    }
    // After a change of owner, which takes bits away. The volume itself comes last: it tells that
    // all is done.
    let mode = try file.status().st_mode & 0o7777
    chmod(file.path, Self.mode(mode, isDirectory: kind == .directory, isReadOnly: isReadOnly))
  }
}
