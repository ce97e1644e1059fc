import ContainerRuntime

/// Removes folders in which volumes may be mounted.
enum FolderRemoval {
  /// Takes away what is mounted in a folder, and then the folder. Never deletes through a mount, and
  /// leaves a pod's directory alone while it has a CSI volume, which only its driver may unmount.
  ///
  /// - Returns: whether it is gone.
  static func remove(_ folder: String) -> Bool {
    guard !CSIRecords.hasVolumes(in: folder) else { return false }
    // The deletion stops at a mount point. Most directories have none, and need no mount table.
    if (try? DirectoryTree.remove(folder)) != nil { return true }
    return MountTable.unmount(below: [folder]) && (try? DirectoryTree.remove(folder)) != nil
  }
}
