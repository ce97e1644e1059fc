import ContainerRuntime
import Foundation
import KubernetesCore

/// Creates the mount points that lie inside volumes such as ConfigMaps. The runtime cannot, because
/// it mounts those read-only first.
struct MountPointStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    // `VolumeStep` added the first mounts, in this order.
    let isOwned = context.container.view.volumeMounts.map {
      context.snapshot.volumes.volumes[$0.name]?.mounted?.isKubeletOwned == true
    }
    let files = FileManager.default
    for nested in Self.nested(config.mounts.map(\.containerPath))
    where nested.parent < isOwned.count && isOwned[nested.parent] {
      let path = "\(config.mounts[nested.parent].hostPath)/\(nested.path)"
      guard !files.fileExists(atPath: path) else { continue }
      var isDirectory: ObjCBool = false
      let source = config.mounts[nested.child].hostPath
      if files.fileExists(atPath: source, isDirectory: &isDirectory), !isDirectory.boolValue {
        try PodFiles.create(path, mode: 0o644)
      } else {
        try files.createDirectory(atPath: path, withIntermediateDirectories: true)
      }
    }
  }

  /// Returns each mount that lies inside another, with the nearest such mount and the path in it.
  static func nested(_ paths: [String]) -> [(child: Int, parent: Int, path: String)] {
    let components = paths.map { path in
      // With `..` resolved, a relative path cannot leave its volume.
      path.split(separator: "/").reduce(into: [Substring]()) { result, name in
        if name == ".." { _ = result.popLast() } else if name != "." { result.append(name) }
      }
    }
    let indices = Dictionary(zip(components, components.indices)) { $1 }
    return components.enumerated().compactMap { child, names in
      for length in names.indices.reversed() {
        guard let parent = indices[Array(names[..<length])] else { continue }
        return (child, parent, names[length...].joined(separator: "/"))
      }
      return nil
    }
  }
}
