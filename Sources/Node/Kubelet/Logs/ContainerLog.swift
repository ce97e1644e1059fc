import Foundation
import Glibc
import KubernetesCore
import NodeSettings

/// What one instance of a container has put out: the file that the runtime writes to, and those that
/// were split off it, named after it with the time: `0.log`, `0.log.20260131-180405`.
struct ContainerLog: Sendable {
  var path: String

  /// Oldest first; the last is being written to.
  var files: [String] {
    if let target = try? FileManager.default.destinationOfSymbolicLink(atPath: path) {
      // Docker numbers its rotated files from the newest. Compressed ones are skipped.
      let numbers = Self.rotatedFiles(of: target).compactMap { Int($0.dropFirst(target.count + 1)) }
      return numbers.sorted(by: >).map { "\(target).\($0)" } + [path]
    }
    return Self.rotatedFiles(of: path) + [path]
  }

  private static func rotatedFiles(of path: String) -> [String] {
    let folder = (path as NSString).deletingLastPathComponent
    let prefix = (path as NSString).lastPathComponent + "."
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    return names.filter { $0.hasPrefix(prefix) }.sorted().map { "\(folder)/\($0)" }
  }

  // MARK: Splitting

  /// Begins a new file when the present one is large, and removes the oldest of too many. Recreates
  /// a file that was deleted, since the runtime would go on writing to the unlinked one.
  ///
  /// - Parameter reopen: has the runtime write to the path anew.
  func rotate(
    now: Timestamp, policy: LogRotationPolicy, reopen: @Sendable () async throws -> Void
  ) async throws {
    var status = stat()
    guard lstat(path, &status) == 0 else {
      guard errno == ENOENT, !path.isEmpty else { return }
      try FileManager.default.createDirectory(
        atPath: (path as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
      return try await reopen()
    }
    // A link leads to a file that the runtime manages, as Docker does.
    guard status.st_mode & S_IFMT != S_IFLNK else { return }
    guard policy.maximumBytes >= 0, Int64(status.st_size) >= policy.maximumBytes else { return }
    for old in files.dropLast().dropLast(max(policy.maximumFiles - 2, 0)) { unlink(old) }
    let time = now.rfc3339().filter { $0 != "-" && $0 != ":" && $0 != "Z" }
    let old = "\(path).\(time.replacing("T", with: "-"))"
    guard rename(path, old) == 0 else { throw FileProblem(path) }
    do {
      try await reopen()
    } catch {
      // The runtime goes on with the old file, which must keep its name.
      rename(old, path)
      throw error
    }
  }

  // MARK: Reading

  /// All files, opened. One that is split meanwhile is neither missing nor there twice.
  func open() -> [FileHandle] {
    while true {
      let names = files
      let opened = names.map { FileHandle(forReadingAtPath: $0) }
      let handles = opened.compactMap { $0 }
      // Docker's rotation keeps the names and moves the files.
      let inodes = zip(names, opened).compactMap { name, handle -> ino_t? in
        var status = stat()
        return handle != nil && stat(name, &status) == 0 ? status.st_ino : nil
      }
      if files == names, inodes == handles.map(Self.identity) { return handles }
    }
  }

  /// The files that come after one that was opened before; none while that is written to.
  func open(after file: FileHandle) -> [FileHandle] {
    let own = Self.identity(of: file)
    var present = stat()
    guard stat(path, &present) == 0, present.st_ino != own else { return [] }
    let handles = open()
    let position = handles.firstIndex { Self.identity(of: $0) == own }
    // Where it is gone already, all others are younger.
    return Array(handles[(position.map { $0 + 1 } ?? 0)...])
  }

  private static func identity(of file: FileHandle) -> ino_t {
    var status = stat()
    return fstat(file.fileDescriptor, &status) == 0 ? status.st_ino : 0
  }
}
