import ContainerRuntime

/// The additions to a container that give it access to its devices. Pure.
struct ContainerEdits: Sendable, Hashable, Codable {
  struct Bind: Sendable, Hashable, Codable {
    var hostPath: String
    var containerPath: String
    var readOnly: Bool
  }

  struct DeviceNode: Sendable, Hashable, Codable {
    var hostPath: String
    var containerPath: String
    var permissions: String
  }

  /// The prefix of the annotations that name CDI devices, which predate the CRI field.
  private static let cdiAnnotationPrefix: String = "cdi.k8s.io/"

  var environment: [String: String] = [:]
  var mounts: [Bind] = []
  var devices: [DeviceNode] = []
  var annotations: [String: String] = [:]
  var cdiDevices: [String] = []

  /// The CDI devices in either form.
  var allCDIDevices: [String] {
    cdiDevices + annotations.filter { $0.key.hasPrefix(Self.cdiAnnotationPrefix) }.values.sorted()
  }

  /// Adds other edits. In a conflict the earlier one stays.
  mutating func merge(_ other: ContainerEdits) {
    environment.merge(other.environment) { first, _ in first }
    annotations.merge(other.annotations) { first, _ in first }
    mounts += other.mounts
    devices += other.devices
    cdiDevices += other.cdiDevices
  }

  /// Adds everything but the environment. The container's own mounts, devices and annotations win.
  func apply(to config: inout ContainerConfig, paths: KubeletPaths) {
    var mounted = Set(config.mounts.map(\.containerPath))
    for bind in mounts {
      var mount = Mount(host: paths.local(bind.hostPath), container: bind.containerPath)
      mount.readonly = bind.readOnly
      if mounted.insert(mount.containerPath).inserted { config.mounts.append(mount) }
    }
    var present = Set(config.devices.map(\.containerPath))
    for node in devices where present.insert(node.containerPath).inserted {
      var device = Device()
      device.hostPath = paths.local(node.hostPath)
      device.containerPath = node.containerPath
      device.permissions = node.permissions
      config.devices.append(device)
    }
    config.annotations.merge(annotations) { own, _ in own }
    var named: Set<String> = []
    for name in cdiDevices where named.insert(name).inserted {
      var device = Runtime_V1_CDIDevice()
      device.name = name
      config.cdiDevices.append(device)
    }
  }
}
