import ContainerRuntime

/// One part of a container's runtime configuration.
protocol ContainerConfigurationStep: Sendable {
  /// - Throws: A `PodError`, whose reason becomes the container's waiting reason. Other errors
  ///   become `CreateContainerConfigError`.
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws
}

enum ContainerConfigurationSteps {
  /// Each step sees the result of those before it.
  static let ordered: [any ContainerConfigurationStep] = [
    EnvironmentStep(),
    VolumeStep(),
    DeviceStep(),
    HostsFileStep(),
    TerminationMessageStep(),
    MountPointStep(),
    ResourceStep(),
    SecurityStep(),
    TargetContainerStep(),
  ]
}

/// A container instance that is about to be created.
struct ContainerContext: Sendable {
  var node: NodeContext
  var snapshot: PodSnapshot
  var container: PodSpecification.Container
  var attempt: Int
  var images: [WantedImage: Image]

  var pod: PodSpecification { snapshot.pod }
  var image: Image { images.first { $0.key.volume == nil }?.value ?? Image() }

  /// The images that the container has as volumes, by volume name.
  var volumeImages: [String: Image] {
    images.reduce(into: [:]) { if let name = $1.key.volume { $0[name] = $1.value } }
  }
}

extension Mount {
  /// Creates a mount. A relative container path starts at the root.
  init(host: String, container: String) {
    self.init()
    hostPath = host
    containerPath = container.hasPrefix("/") ? container : "/" + container
  }
}
