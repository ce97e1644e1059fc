import ChildProcesses
import Foundation
import KubernetesCore

/// Runs the plugins' operations, and records on disk which plugin each volume needs for teardown.
struct VolumeOperations: Sendable {
  var plugins: [any VolumePlugin]
  var claims: ClaimResolver
  var configuration: KubeletConfiguration
  var metrics: KubeletMetrics

  /// Returns the state of a volume after one set-up attempt.
  func setUp(_ volume: CoreV1.Volume, of pod: PodSpecification, previous: PodVolumeState.Volume)
    async -> PodVolumeState.Volume
  {
    let (uid, start) = (pod.view.metadata.uid, ContinuousClock.now)
    var request = VolumeRequest(
      pod: pod, volume: volume, directory: configuration.volumeDirectory(pod: uid, volume.name))
    var state = previous
    do {
      try await claims.resolve(&request)
      guard let plugin = plugins.first(where: { $0.supports(request) }) else {
        throw PodError(
          "FailedMount", "volume type \(request.sourceName) is not supported on this node")
      }
      if state.plugin == nil { try record(plugin, volume: volume.name, pod: uid) }
      state.plugin = plugin
      var mounted = try await plugin.setUp(request)
      ClaimResolver.complete(&mounted, request)
      (state.mounted, state.error) = (mounted, nil)
    } catch {
      let failure = Self.failure(error, of: volume)
      state.error = failure
      state.mounted =
        failure.isVolumeMissing ? nil : state.mounted ?? state.plugin?.reconstruct(request)
    }
    if let plugin = state.plugin {
      metrics.record(
        .volume(plugin: plugin.name, operation: "volume_mount", succeeded: state.error == nil),
        duration: .now - start)
    }
    return state
  }

  /// Tears down the recorded volumes of a pod and deletes their directories. Data behind a mount
  /// is never deleted.
  func tearDown(pod uid: String) async throws {
    let records = recordDirectory(pod: uid)
    for volume in (try? FileManager.default.contentsOfDirectory(atPath: records)) ?? [] {
      let name = try AtomicFile.read("\(records)/\(volume)")
      guard let plugin = plugins.first(where: { $0.name == name }) else { continue }
      let start = ContinuousClock.now
      var succeeded = false
      defer {
        metrics.record(
          .volume(plugin: plugin.name, operation: "volume_unmount", succeeded: succeeded),
          duration: .now - start)
      }
      try await plugin.tearDown(volume: volume, ofPod: uid)
      succeeded = true
    }
    // Sub-path mounts first, because they lead into the volumes.
    let paths = ["subpaths", "volumes"].map { "\(configuration.podDirectory(uid))/\($0)" }
    if let busy = await OwnThread.value({ (paths + [records]).first { !FolderRemoval.remove($0) } })
    {
      throw PodError("FailedUnmount", "cannot unmount or delete \(busy)")
    }
  }

  private func recordDirectory(pod uid: String) -> String {
    "\(configuration.podDirectory(uid))/volume-plugins"
  }

  private func record(_ plugin: any VolumePlugin, volume: String, pod uid: String) throws {
    let path = "\(recordDirectory(pod: uid))/\(volume)"
    // Rewriting it would fail on a full disk.
    guard (try? AtomicFile.read(path)) != plugin.name else { return }
    try FileManager.default.createDirectory(
      atPath: recordDirectory(pod: uid), withIntermediateDirectories: true)
    try Data(plugin.name.utf8).write(to: URL(fileURLWithPath: path))
  }

  /// Returns the event for a failed set-up. The prefixes are upstream's, which users search for.
  private static func failure(_ error: any Error, of volume: CoreV1.Volume) -> PodError {
    let prefix =
      ClaimResolver.isClaim(volume)
      ? "Unable to attach or mount volumes: unmounted volumes=[\(volume.name)], unattached "
        + "volumes=[], failed to process volumes=[\(volume.name)]: "
      : "MountVolume.SetUp failed for volume \"\(volume.name)\" : "
    var failure = PodError("FailedMount", prefix + PodError.message(of: error))
    failure.isVolumeMissing = (error as? PodError)?.isVolumeMissing ?? false
    return failure
  }
}
