import Foundation

extension NodeRuntime {
  /// containerd's root directory: images and container file systems, but no volumes.
  public var containerdRoot: String { "\(directory)/containerd" }

  /// The next step for corruption that `repairState` does not detect.
  public var stateRemedy: String {
    external.map { "check the service that listens on \($0.socketPath)" }
      ?? Self.stateRemedy(kubeletDirectory: kubeletDirectory)
  }

  /// The same for a kubelet, which knows only its own directory.
  public static func stateRemedy(kubeletDirectory: String) -> String {
    "if containerd's files are corrupt, stop the service, remove "
      + "\((kubeletDirectory as NSString).deletingLastPathComponent)/containerd and start it again, "
      + "which keeps the volumes"
  }

  /// Makes containerd start with an empty state if one of its databases is lost. Call it before
  /// containerd starts.
  ///
  /// Containers that are still running are killed, because containerd could never stop them. The
  /// old state is quarantined in `containerd.corrupt`.
  ///
  /// - Returns: A message for the log if the state was quarantined.
  public func repairState() async throws -> String? {
    guard external == nil else { return nil }
    let files = FileManager.default
    guard files.fileExists(atPath: containerdRoot) else {
      if files.fileExists(atPath: runDirectory) { try await killContainers() }
      return nil
    }
    guard let database = lostDatabase else { return nil }
    try await killContainers()
    let quarantine = "\(containerdRoot).corrupt"
    try? files.removeItem(atPath: quarantine)
    try files.moveItem(atPath: containerdRoot, toPath: quarantine)
    return "\(database) is missing or corrupt; images and containers are recreated, and volumes "
      + "are kept. The old state is in \(quarantine) and can be removed"
  }

  /// A killed process that is stuck in the kernel must not keep containerd from starting.
  private func killContainers() async throws {
    do { try await destroy(removingState: false) } catch is Survivors {}
  }

  /// The path of a database that is corrupt, or missing although there are layers to describe.
  var lostDatabase: String? {
    let snapshotter = "\(containerdRoot)/io.containerd.snapshotter.v1.overlayfs"
    let layers = try? FileManager.default.contentsOfDirectory(atPath: "\(snapshotter)/snapshots")
    let paths = [
      "\(containerdRoot)/io.containerd.metadata.v1.bolt/meta.db", "\(snapshotter)/metadata.db",
    ]
    return paths.first { path in
      var status = stat()
      guard stat(path, &status) == 0, status.st_size > 0 else { return layers?.isEmpty == false }
      // Other read errors say nothing about the contents.
      guard let file = FileHandle(forReadingAtPath: path),
        let head = try? file.read(upToCount: 2 * 65_536)
      else { return false }
      return !Self.isBoltDatabase(head: Array(head), size: Int(status.st_size))
    }
  }

  /// Whether either of a bbolt file's two meta pages is valid and describes no more than the file.
  private static func isBoltDatabase(head: [UInt8], size: Int) -> Bool {
    // The file keeps the page size of the kernel that created it, and ARM64 kernels differ in that.
    // After a 16-byte page header: the magic number, at 8 the page size, at 40 the page count, at 56
    // an FNV-1a checksum.
    [0, 4_096, 16_384, 65_536].contains { page in
      let start = page + 16
      guard head.count >= start + 64 else { return false }
      func number(at offset: Int, bytes: Int) -> UInt64 {
        head[(start + offset)...].prefix(bytes).reversed().reduce(0) { $0 << 8 | UInt64($1) }
      }
      let checksum = head[start...].prefix(56).reduce(UInt64(0xCBF2_9CE4_8422_2325)) {
        ($0 ^ UInt64($1)) &* 0x100_0000_01B3
      }
      return number(at: 0, bytes: 4) == 0xED0C_DAED && number(at: 56, bytes: 8) == checksum
        && number(at: 40, bytes: 8) <= UInt64(size) / max(1, number(at: 8, bytes: 4))
    }
  }
}
