import ChildProcesses
import Glibc

/// One line of `mountinfo`; see proc_pid_mountinfo(5).
struct MountEntry: Sendable, Hashable {
  /// The directory of the file system that the mount shows.
  var root: String
  var point: String
  /// The group of mounts that exchange mount and unmount events; nil unless the mount is shared.
  var peerGroup: String?

  /// Returns the mounts of the calling thread, oldest first; empty if they cannot be read.
  ///
  /// - Parameter text: Skips the lines without it, which is much faster than parsing them.
  static func current(mentioning text: String = "") -> [MountEntry] {
    parse(KernelFile.text("/proc/thread-self/mountinfo"), mentioning: text)
  }

  /// Uses C's string functions, because a node has thousands of mounts and this module is not
  /// optimized.
  static func parse(_ mountInfo: String, mentioning text: String = "") -> [MountEntry] {
    let copy = strdup(mountInfo)
    defer { free(copy) }
    var rest: UnsafeMutablePointer<CChar>? = copy
    var entries: [MountEntry] = []
    while let start = strsep(&rest, "\n") {
      guard strstr(start, text) != nil else { continue }
      var line: UnsafeMutablePointer<CChar>? = start
      var fields: [String] = []
      while let field = strsep(&line, " "), strcmp(field, "-") != 0 {
        fields.append(String(cString: field))
      }
      guard fields.count > 5 else { continue }
      entries.append(
        MountEntry(
          root: MountTable.unescape(fields[3][...]), point: MountTable.unescape(fields[4][...]),
          // The kernel writes this optional field first.
          peerGroup: fields.count > 6 && fields[6].hasPrefix("shared:") ? fields[6] : nil))
    }
    return entries
  }
}

extension [MountEntry] {
  /// Returns the visible mount that holds `path`, which has no symbolic links.
  func containing(_ path: String) -> MountEntry? {
    // Of two mounts at one point, the later one is on top.
    filter { path.relative(to: $0.point) != nil }.reversed()
      .max { $0.point.utf8.count < $1.point.utf8.count }
  }

  /// Returns the other paths at which a mount at or below `path` appears through propagation.
  func aliases(of path: String) -> [String] {
    let parent = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
    guard let own = containing(parent), own.peerGroup != nil,
      let rest = path.relative(to: own.point)
    else { return [] }
    let location = own.root.joined(with: rest)
    return filter { $0.peerGroup == own.peerGroup && $0 != own }.compactMap { peer in
      guard let rest = location.relative(to: peer.root), !rest.isEmpty else { return nil }
      return peer.point.joined(with: rest)
    }
  }
}

extension String {
  /// Returns the rest of this path after `directory`, empty or with a leading slash; nil if the
  /// path is outside.
  func relative(to directory: String) -> String? {
    if directory == "/" { return self == "/" ? "" : self }
    guard strncmp(self, directory, directory.utf8.count) == 0 else { return nil }
    let rest = utf8.dropFirst(directory.utf8.count)
    return rest.isEmpty || rest.first == UInt8(ascii: "/") ? String(Substring(rest)) : nil
  }

  fileprivate func joined(with rest: String) -> String {
    self == "/" && !rest.isEmpty ? rest : self + rest
  }
}
