import KubernetesClient
import KubernetesCore

/// The volume types that the kubelet supports.
enum VolumePlugins {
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
