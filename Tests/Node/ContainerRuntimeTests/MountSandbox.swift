import ChildProcesses
import Foundation
import TestSupport
import Testing

@testable import ContainerRuntime

/// A temporary directory in a mount namespace that only one thread has.
struct MountSandbox {
  static let isAvailable: Bool = Privileges.canMount

  let path: String
  var root: AdvertisedRoot {
    AdvertisedRoot(kubeletDirectory: "\(path)/own", path: "\(path)/kubelet")
  }
  /// The mount points, relative to `path` and sorted.
  var mounts: [String] {
    MountTable.mountPoints(below: path).map { String($0.dropFirst(path.count + 1)) }.sorted()
  }

  /// Runs `body` on a new thread, in a tmpfs, and returns its observations.
  static func run<Value: Sendable>(
    isShared: Bool = true, _ body: @escaping @Sendable (MountSandbox) throws -> Value
  ) async throws -> Value {
    let directory = try TemporaryDirectory()
    return try await OwnThread.value {
      // Glibc's module hides unshare(2) and CLONE_NEWNS.
      typealias Unshare = @convention(c) (Int32) -> Int32
      let unshare = unsafeBitCast(try #require(dlsym(nil, "unshare")), to: Unshare.self)
      try #require(unshare(0x20000) == 0)
      try #require(mount(nil, "/", nil, UInt(MS_PRIVATE | MS_REC), nil) == 0)
      try #require(mount("tmpfs", directory.path, "tmpfs", 0, nil) == 0)
      if isShared { try #require(mount(nil, directory.path, nil, UInt(MS_SHARED), nil) == 0) }
      defer { umount2(directory.path, Int32(MNT_DETACH)) }
      return try body(MountSandbox(path: MountTable.realPath(directory.path)))
    }
  }

  func write(_ name: String, _ text: String = "precious") throws {
    try makeDirectory((name as NSString).deletingLastPathComponent)
    try Data(text.utf8).write(to: URL(fileURLWithPath: "\(path)/\(name)"))
  }

  func read(_ name: String) -> String { KernelFile.text("\(path)/\(name)") }

  func exists(_ name: String) -> Bool { access("\(path)/\(name)", F_OK) == 0 }

  func bind(_ source: String, to target: String) throws {
    try makeDirectory(source)
    try makeDirectory(target)
    try #require(
      mount("\(path)/\(source)", "\(path)/\(target)", nil, UInt(MS_BIND | MS_REC), nil) == 0)
  }

  func makeDirectory(_ name: String) throws {
    try FileManager.default.createDirectory(
      atPath: "\(path)/\(name)", withIntermediateDirectories: true)
  }
}
