import ContainerRuntime
import Foundation
import PodNetwork

/// An image that a pod has as a volume.
struct VolumeImage: Sendable {
  /// As `sha256:…`.
  var id: String
  /// By which containerd knows it. That the id is one of them can't be relied on: an image that came
  /// from a file and took over another's tag has none like it.
  var names: [String]

  init(_ image: Image) {
    id = image.id
    names = [image.id] + image.repoDigests + image.repoTags
  }
}

/// Images as read-only volumes of pods. containerd has their files unpacked and mounts them; its
/// runtime interface can't be asked for that, so its own client is.
struct ImageVolumes: Sendable {
  let configuration: KubeletConfiguration

  private func directory(_ pod: String) -> String { "\(configuration.podDirectory(pod))/images" }

  private func client(_ arguments: [String]) -> Command {
    let endpoint = configuration.runtimeEndpoint
    let socket = endpoint.hasPrefix("unix://") ? String(endpoint.dropFirst(7)) : endpoint
    return Command(["ctr", "--address", socket, "--namespace", "k8s.io", "images"] + arguments)
  }

  /// The folder with an image's files, which is mounted if it is not yet.
  ///
  /// The node must have the image.
  func folder(of image: VolumeImage, pod: String) async throws -> String {
    let path = "\(directory(pod))/\(image.id.split(separator: ":").last ?? "")"
    if MountTable.isMounted(path) { return path }
    var failures: [String] = []
    do {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
      for name in image.names {
        do {
          try await CommandRunner.check(client(["mount", name, path]))
          return path
        } catch {
          failures.append("\(error)")
        }
      }
    } catch {
      failures.append("\(error)")
    }
    throw PodError(
      "CreateContainerError",
      "image \(image.id) cannot be mounted: \(failures.joined(separator: "; "))")
  }

  /// Takes away what was mounted for a pod, with what containerd keeps of it.
  func release(pod: String) async {
    let folder = directory(pod)
    for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] {
      // What is left goes with the pod's folder, and containerd forgets it after a day.
      _ = await CommandRunner.run(client(["unmount", "--rm", "\(folder)/\(name)"]))
    }
  }
}
