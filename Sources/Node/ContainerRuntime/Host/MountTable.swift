import ChildProcesses
import Foundation
import Glibc

/// The mounts of a process, as /proc/self/mountinfo lists them.
public enum MountTable {
  /// Takes away all that is mounted at or below the folders.
  ///
  /// - Returns: whether nothing is left there. Only then may they be removed: through a mount the
  ///   removal would reach files that are not theirs.
  public static func unmount(below folders: [String]) -> Bool {
    // The kernel lists mounts by their real paths.
    let folders = Set(folders + folders.map(realPath))
    // A mount may lie upon another, and unmounting one may uncover the next.
    for _ in 0..<10 {
      // It is never empty: there is always a root.
      guard let data = KernelFile.read("/proc/self/mountinfo"), !data.isEmpty else { return false }
      let points = mountPoints(
        below: folders, mountInfo: String(decoding: data, as: UTF8.self))
      if points.isEmpty { return true }
      // Mounts of most machines are shared: what lies in a bound folder would go at its origin, too.
      for point in points { mount(nil, point, nil, UInt(MS_PRIVATE), nil) }
      for point in points { umount2(point, Int32(MNT_DETACH | UMOUNT_NOFOLLOW)) }
    }
    return false
  }

  /// Whether something is mounted just there.
  public static func isMounted(_ path: String) -> Bool {
    guard let data = KernelFile.read("/proc/self/mountinfo") else { return false }
    let real = realPath(path)
    return mountPoints(below: [real], mountInfo: String(decoding: data, as: UTF8.self))
      .contains(real)
  }

  private static func realPath(_ path: String) -> String {
    URL(fileURLWithPath: path).resolvingSymlinksInPath().path
  }

  /// Lets mounts pass between this machine and its containers, as they do where systemd runs it.
  public static func share() {
    guard let data = KernelFile.read("/proc/self/mountinfo"),
      !isRootShared(mountInfo: String(decoding: data, as: UTF8.self))
    else { return }
    mount(nil, "/", nil, UInt(MS_SHARED | MS_REC), nil)
  }

  static func isRootShared(mountInfo: String) -> Bool {
    let lines: [[Substring]] = mountInfo.split(separator: "\n").map { $0.split(separator: " ") }
    let root = lines.last { (fields: [Substring]) in fields.count > 6 && fields[4] == "/" }
    return root?.dropFirst(6).prefix { $0 != "-" }.contains { $0.hasPrefix("shared:") } ?? false
  }

  /// Mount points at or below one of the folders, the ones mounted last first.
  static func mountPoints(below folders: Set<String>, mountInfo: String) -> [String] {
    var found: [String] = []
    for line in mountInfo.split(separator: "\n") {
      let fields = line.split(separator: " ", maxSplits: 5)
      guard fields.count > 4 else { continue }
      let path = unescape(fields[4])
      if folders.contains(where: { path == $0 || path.hasPrefix($0 + "/") }) { found.append(path) }
    }
    return found.reversed()
  }

  /// The kernel writes space, tab, newline and backslash as a backslash and three octal digits.
  static func unescape(_ text: Substring) -> String {
    var bytes: [UInt8] = []
    let source = Array(text.utf8)
    var index = 0
    while index < source.count {
      if source[index] == UInt8(ascii: "\\"), index + 3 < source.count,
        let value = UInt8(
          String(decoding: source[(index + 1)...(index + 3)], as: UTF8.self), radix: 8)
      {
        bytes.append(value)
        index += 4
      } else {
        bytes.append(source[index])
        index += 1
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
