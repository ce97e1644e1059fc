import ContainerRuntime
import Foundation
import PodNetwork

/// Removes folders in which volumes may be mounted.
enum FolderRemoval {
  /// Takes away what is mounted in a folder, and then the folder. With a mount that stays it is left
  /// alone: what is behind the mount belongs to others. So is a pod's directory with a CSI volume,
  /// which only its driver may unmount.
  ///
  /// - Returns: whether it is gone.
  static func remove(_ folder: String) -> Bool {
    guard !CSIRecords.hasVolumes(in: folder) else { return false }
    guard MountTable.unmount(below: [folder]) else { return false }
    try? FileManager.default.removeItem(atPath: folder)
    return !FileManager.default.fileExists(atPath: folder)
  }
}
