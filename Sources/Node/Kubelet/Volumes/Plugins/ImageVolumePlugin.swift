import ContainerRuntime
import Foundation
import KubernetesCore
import PodNetwork

/// `image` volumes. containerd 1.x cannot mount them through CRI, so `ctr` does.
struct ImageVolumePlugin: VolumePlugin {
  let name: String = "kubernetes.io/image"
  var configuration: KubeletConfiguration

  func supports(_ request: VolumeRequest) -> Bool { request.volume.image.isPresent }

  /// Mounts nothing yet: the image is pulled for each container start, by its pull policy.
  func setUp(_ request: VolumeRequest) async throws -> MountedVolume {
    MountedVolume(path: directory(ofPod: request.pod.view.metadata.uid), isReadOnly: true)
  }

  func hostPath(of volume: MountedVolume, named name: String, for context: ContainerContext)
    async throws -> String
  {
    let runtime = context.snapshot.observed.runtimeName
    guard runtime == "containerd" else {
      throw PodError(
        "CreateContainerError",
        "the image volume \"\(name)\" is not supported with \(runtime); use a node with containerd")
    }
    let image = context.volumeImages[name] ?? Image()
    let path = "\(volume.path)/\(image.id.split(separator: ":").last ?? "")"
    if MountTable.isMounted(path) { return path }
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    var failures: [String] = []
    // An imported image that took over another's tag is not known by its ID.
    for reference in [image.id] + image.repoDigests + image.repoTags {
      do {
        try await CommandRunner.check(command(["mount", reference, path]))
        return path
      } catch {
        failures.append("\(error)")
      }
    }
    throw PodError(
      "CreateContainerError",
      "image \(image.id) cannot be mounted: \(failures.joined(separator: "; "))")
  }

  func tearDown(volume name: String, ofPod uid: String) async {
    let parent = directory(ofPod: uid)
    for entry in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] {
      // After a failure the mount goes with the pod's directory, and its lease expires in a day.
      _ = await CommandRunner.run(command(["unmount", "--rm", "\(parent)/\(entry)"]))
    }
  }

  private func directory(ofPod uid: String) -> String {
    "\(configuration.podDirectory(uid))/images"
  }

  private func command(_ arguments: [String]) -> Command {
    let socket = String(configuration.runtimeEndpoint.trimmingPrefix("unix://"))
    return Command(["ctr", "--address", socket, "--namespace", "k8s.io", "images"] + arguments)
  }
}
