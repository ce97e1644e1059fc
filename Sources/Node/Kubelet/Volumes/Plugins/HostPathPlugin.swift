import Foundation
import Glibc
import KubernetesCore

/// `hostPath` volumes, inline or as a PersistentVolume.
struct HostPathPlugin: VolumePlugin {
  private static let fileTypes: [String: (mode: mode_t, name: String)] = [
    "Directory": (S_IFDIR, "directory"), "DirectoryOrCreate": (S_IFDIR, "directory"),
    "File": (S_IFREG, "file"), "FileOrCreate": (S_IFREG, "file"),
    "Socket": (S_IFSOCK, "socket file"), "CharDevice": (S_IFCHR, "character device"),
    "BlockDevice": (S_IFBLK, "block device"),
  ]

  let name: String = "kubernetes.io/host-path"
  /// Maps a path at or below the advertised root to this node's directory.
  var paths: KubeletPaths

  func supports(_ request: VolumeRequest) -> Bool { source(request).isPresent }

  func setUp(_ request: VolumeRequest) async throws -> MountedVolume {
    guard request.persistentVolume.spec.volumeMode != "Block" else {
      throw PodError("FailedMount", "hostPath does not support volumeMode Block")
    }
    let (path, type) = (paths.local(source(request).path), source(request).type)
    var status = stat()
    if stat(path, &status) != 0, type == "DirectoryOrCreate" {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    } else if stat(path, &status) != 0, type == "FileOrCreate" {
      let descriptor = open(path, O_CREAT | O_CLOEXEC, 0o644)
      guard descriptor >= 0 else { throw FileProblem(path) }
      close(descriptor)
    }
    if let expected = Self.fileTypes[type],
      stat(path, &status) != 0 || status.st_mode & S_IFMT != expected.mode
    {
      throw PodError("FailedMount", "hostPath type check failed: \(path) is not a \(expected.name)")
    }
    return MountedVolume(path: path)
  }

  private func source(_ request: VolumeRequest) -> CoreV1.HostPathVolumeSource {
    request.persistentVolume.isPresent
      ? request.persistentVolume.spec.hostPath : request.volume.hostPath
  }
}
