import ChildProcesses
import ContainerRuntime
import Foundation
import KubernetesCore

/// Adds the container's volume mounts and block devices.
struct VolumeStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    do {
      try await addVolumes(to: &config, context)
    } catch var error as PodError
      where context.container.view.volumeMounts.contains(where: { !$0.subPathExpr.isEmpty })
    {
      // The error quotes the expanded path.
      error.message = await context.node.redactingSecrets(in: error.message, of: context.pod)
      throw error
    }
  }

  private func addVolumes(to config: inout ContainerConfig, _ context: ContainerContext)
    async throws
  {
    let container = context.container.view
    let variables = Dictionary(
      config.envs.map { ($0.key, String(decoding: $0.value, as: UTF8.self)) }
    ) { $1 }
    var hasRecursiveReadOnly = false
    if container.volumeMounts.contains(where: Self.wantsRecursiveReadOnly) {
      let handler = try await SandboxLauncher(node: context.node, pod: context.pod).handler()
      hasRecursiveReadOnly = try await context.node.runtime.features()[handler: handler]
        .recursiveReadOnlyMounts
    }
    for (index, item) in container.volumeMounts.enumerated() {
      let volume = try await resolve(item.name, context)
      var mount = try Self.mount(item, of: volume, hasRecursiveReadOnly: hasRecursiveReadOnly)
      if let part = try SubPath.path(of: item.json, variables: variables) {
        let directory = context.node.files(of: context.pod).directory
        let parent = "\(directory)/volume-subpaths/\(item.name)/\(container.name)"
        try FileManager.default.createDirectory(atPath: parent, withIntermediateDirectories: true)
        mount.hostPath = "\(parent)/\(index)"
        // The volume's file system may hang.
        do {
          try await OwnThread.value { [target = mount.hostPath] in
            try SubPath.bind(part, in: volume.path, to: target)
          }
        } catch {
          throw PodError(
            "CreateContainerConfigError",
            "failed to prepare subPath for volumeMount \"\(item.name)\" of container "
              + "\"\(container.name)\": \(PodError.message(of: error))")
        }
      }
      if mount.propagation != .propagationPrivate { MountTable.share() }
      config.mounts.append(mount)
    }
    for item in container.volumeDevices {
      config.devices.append(Self.device(item, of: try await resolve(item.name, context)))
    }
    let groups = Set(context.snapshot.volumes.volumes.values.compactMap(\.mounted?.group))
    config.linux.securityContext.supplementalGroups +=
      groups.subtracting(config.linux.securityContext.supplementalGroups).sorted()
    let images = Set(context.volumeImages.values.map(\.id)).sorted()
    if !images.isEmpty {
      config.annotations[RuntimeLabel.volumeImages] = images.joined(separator: ",")
    }
  }

  private static func wantsRecursiveReadOnly(_ item: CoreV1.VolumeMount) -> Bool {
    ["Enabled", "IfPossible"].contains(item.recursiveReadOnly)
  }

  /// - Parameter hasRecursiveReadOnly: Whether the pod's runtime handler has that feature.
  static func mount(
    _ item: CoreV1.VolumeMount, of volume: MountedVolume, hasRecursiveReadOnly: Bool = false
  ) throws(PodError) -> Mount {
    guard item.recursiveReadOnly != "Enabled" || hasRecursiveReadOnly else {
      throw PodError(
        "CreateContainerConfigError",
        "failed to resolve recursive read-only mode: volume \"\(item.name)\" requested recursive "
          + "read-only mode, but it is not supported by the runtime")
    }
    var mount = Mount(host: volume.path, container: item.mountPath)
    mount.readonly = item.readOnly == true || volume.isReadOnly
    mount.recursiveReadOnly = hasRecursiveReadOnly && wantsRecursiveReadOnly(item)
    mount.selinuxRelabel = volume.accounting != .none && !volume.isShared
    switch item.mountPropagation {
    case "HostToContainer": mount.propagation = .propagationHostToContainer
    case "Bidirectional": mount.propagation = .propagationBidirectional
    default: break
    }
    return mount
  }

  static func device(_ item: CoreV1.VolumeDevice, of volume: MountedVolume) -> Device {
    var device = Device()
    device.hostPath = volume.path
    device.containerPath = item.devicePath
    device.permissions = volume.isReadOnly ? "r" : "mrw"
    return device
  }

  private func resolve(_ name: String, _ context: ContainerContext) async throws -> MountedVolume {
    let state = context.snapshot.volumes.volumes[name]
    guard var volume = state?.mounted, let plugin = state?.plugin else {
      throw PodError("CreateContainerConfigError", "volume \"\(name)\" is not mounted")
    }
    volume.path = try await plugin.hostPath(of: volume, named: name, for: context)
    return volume
  }
}
