import JSONDocument
import KubernetesClient
import KubernetesCore

/// The volume types that the kubelet supports.
package enum VolumePlugins {
  /// The source fields that `all` and the CSI plugin serve, and those that lead to a claim.
  package static let sourceNames: Set<String> = [
    "emptyDir", "hostPath", "nfs", "local", "image", "configMap", "secret", "projected",
    "downwardAPI", "csi", "persistentVolumeClaim", "ephemeral",
  ]
  private static let commonFields: Set<String> = [
    "name", "capacity", "accessModes", "claimRef", "persistentVolumeReclaimPolicy",
    "storageClassName", "volumeMode", "nodeAffinity", "mountOptions", "volumeAttributesClassName",
  ]

  /// Returns the source field of a pod's volume, or of a PersistentVolume's spec.
  package static func sourceName(of volume: JSONValue) -> String? {
    volume.objectValue?.keys.first { !commonFields.contains($0) }
  }

  static func all(
    configuration: KubeletConfiguration, client: any KubernetesClient, objects: ReferencedObjects,
    allocatable: [String: Quantity]
  ) -> [any VolumePlugin] {
    let contents = VolumeContents(
      objects: objects, tokens: PodTokens(client: client), hostAddress: configuration.address,
      allocatable: allocatable)
    return [
      EmptyDirPlugin(allocatableMemoryBytes: allocatable["memory"]?.value),
      HostPathPlugin(paths: configuration.paths),
      NFSPlugin(configuration: configuration),
      LocalVolumePlugin(client: client, configuration: configuration),
      ImageVolumePlugin(configuration: configuration),
      ContentPlugin(name: "kubernetes.io/configmap", contents: contents) { $0.configMap.isPresent },
      ContentPlugin(name: "kubernetes.io/secret", contents: contents) { $0.secret.isPresent },
      ContentPlugin(name: "kubernetes.io/projected", contents: contents) { $0.projected.isPresent },
      ContentPlugin(name: "kubernetes.io/downward-api", contents: contents) {
        $0.downwardAPI.isPresent
      },
    ]
  }
}
