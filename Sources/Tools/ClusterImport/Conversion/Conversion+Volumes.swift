import ControllerManager
import JSONDocument
import KubernetesCore

extension Conversion {
  mutating func convertVolumes() {
    // Without a class, the built-in provisioner is disabled.
    if !objects[.storageClasses].isEmpty,
      !objects[.deployments].contains(where: RancherLocalPath.isRun)
    {
      adoptLocalPath()
    }
    retainVolumesWithoutClaims()
  }

  /// Hands the volumes of Rancher's provisioner to the built-in one.
  private mutating func adoptLocalPath() {
    let classes = objects[.storageClasses].filter {
      StorageV1.StorageClass($0).provisioner == RancherLocalPath.provisioner
    }
    report.add(
      .changed, "local-path-classes", classes.titles,
      "The built-in provisioner serves these classes. It creates new volumes in Taffrail's data "
        + "directory, whatever path was configured.")
    var directories: [String] = []
    objects.edit(.persistentVolumes, as: CoreV1.PersistentVolume.self) { volume in
      guard
        volume.metadata.annotation(VolumeAnnotation.provisionedBy) == RancherLocalPath.provisioner
      else { return }
      volume.metadata.annotations[VolumeAnnotation.provisionedBy] = LocalPath.provisioner
      volume.metadata.finalizers =
        volume.metadata.finalizers.filter { !$0.hasPrefix("external-provisioner.") }
        + [LocalPath.finalizer]
      // A kubelet deletes only the directories that it created.
      volume.spec.persistentVolumeReclaimPolicy = "Retain"
      // `DirectoryOrCreate` would hide lost data behind an empty directory. As a `local` volume,
      // the files would get the pod's `fsGroup`.
      if volume.spec.hostPath.isPresent { volume.spec.hostPath.type = "Directory" }
      directories.append(
        "\(volume.metadata.name) \(volume.spec.hostPath.path)\(volume.spec.local.path)")
    }
    report.add(
      .changed, "local-path-volumes", directories,
      "These volumes keep their directories, and now have the reclaim policy Retain. After "
        + "deleting a claim, delete its volume and directory yourself.")
    guard !directories.isEmpty else { return }
    report.add(
      .actions, "volume-data",
      "The file does not hold the contents of volumes. Do not run k3s's uninstall script: it "
        + "deletes /var/lib/rancher/k3s, with the adopted volumes and the old datastore.")
  }

  /// A claim may be missing only because it was created between two lists.
  private mutating func retainVolumesWithoutClaims() {
    let claims = Set(objects[.persistentVolumeClaims].map(\.meta.uid))
    let volumes = objects.edit(.persistentVolumes, as: CoreV1.PersistentVolume.self) { volume in
      let claim = volume.spec.claimRef.uid
      guard !claim.isEmpty, !claims.contains(claim) else { return }
      volume.spec.persistentVolumeReclaimPolicy = "Retain"
    }
    report.add(
      .changed, "retained-volumes", volumes.titles,
      "The claims of these volumes are missing, so they now have the reclaim policy Retain.")
  }
}
