import KubernetesCore

/// The actual state of one pod's volumes.
struct PodVolumeState: Sendable {
  struct Volume: Sendable {
    /// Nil until a set-up has found it.
    var plugin: (any VolumePlugin)?
    /// Stays set when a refresh fails, so that containers restart without the API.
    var mounted: MountedVolume?
    /// The result of the last set-up.
    var error: PodError?
  }

  /// By name. Only volumes that a container uses.
  var volumes: [String: Volume] = [:]

  func areMounted(_ names: some Sequence<String>) -> Bool {
    names.allSatisfy { volumes[$0]?.mounted != nil }
  }

  /// The error of a volume whose data is gone.
  var loss: PodError? {
    volumes.sorted { $0.key < $1.key }.compactMap(\.value.error).first(where: \.isVolumeMissing)
  }

  var measured: [MeasuredVolume] {
    volumes.sorted { $0.key < $1.key }.compactMap { name, volume in
      volume.plugin.map { plugin in
        MeasuredVolume(
          name: name, plugin: plugin.name, path: volume.mounted?.path ?? "",
          claim: volume.mounted?.claim, accounting: volume.mounted?.accounting ?? .none,
          isMounted: volume.mounted != nil,
          measure: volume.mounted.flatMap { mounted in
            guard mounted.accounting == .fileSystem else { return nil }
            return { @Sendable uid in await plugin.usage(of: mounted, named: name, pod: uid) }
          })
      }
    }
  }
}

extension PodSpecification.Container {
  /// The volumes that the container mounts or uses as devices.
  var volumeNames: [String] { view.volumeMounts.map(\.name) + view.volumeDevices.map(\.name) }
}

extension PodSpecification {
  /// The volumes that some container uses. The others are never set up.
  var usedVolumes: [CoreV1.Volume] {
    let names = Set(allContainers.flatMap(\.volumeNames))
    return view.spec.volumes.filter { names.contains($0.name) && !$0.name.contains("/") }
  }

  /// Whether the downward API would show the same for `other`.
  func hasSameDownwardFields(as other: PodSpecification) -> Bool {
    view.metadata.labels == other.view.metadata.labels
      && view.metadata.annotations == other.view.metadata.annotations
      && resources == other.resources
  }
}
