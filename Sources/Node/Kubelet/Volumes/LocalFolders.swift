import ChildProcesses
import Foundation
import Glibc
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging

/// The folders on this node that are volumes of the class `local-path`: made when a pod first has
/// one, removed when the node's object says so.
struct LocalFolders: Sendable {
  var configuration: KubeletConfiguration
  var client: any KubernetesClient
  var logger: Logger
  private let queue = WorkQueue<String>()

  /// - Parameter node: follows this node's object, and does not run yet.
  init(
    configuration: KubeletConfiguration, client: any KubernetesClient, node: Informer,
    logger: Logger
  ) {
    self.configuration = configuration
    self.client = client
    self.logger = logger
    let queue = queue
    node.addHandler { delta in
      for name in delta.new.map(LocalPath.removals) ?? [] {
        queue.add(name, cause: delta.revision)
      }
    }
  }

  static func make(_ path: String) throws(PodError) {
    if FileManager.default.fileExists(atPath: path) { return }
    do {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    } catch {
      throw PodError("FailedMount", "cannot create directory \(path): \(error)")
    }
    // Whoever the pod runs as writes to it.
    chmod(path, 0o777)
    // The claim is about to record the directory, which must then survive a power cut.
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    defer { close(descriptor) }
    guard descriptor >= 0, fsync(descriptor) == 0 else {
      throw PodError("FailedMount", "cannot sync \(path): \(String(cString: strerror(errno)))")
    }
  }

  /// Removes folders until cancelled.
  func run() async {
    await Controller(name: "local-path", queue: queue, workers: 1, reconcile: remove).run()
  }

  @Sendable private func remove(_ name: String) async throws -> Requeue? {
    guard LocalPath.isVolumeName(name) else { return nil }
    let path = "\(configuration.volumesDirectory)/\(name)"
    guard await OwnThread.value({ FolderRemoval.remove(path) }) else {
      logger.warning("cannot remove directory \(path) yet")
      return .backingOff
    }
    logger.info("removed the directory of volume \(name)")
    _ = try await client.patch(
      .nodes, namespace: nil, name: configuration.nodeName,
      patch: ["metadata": ["annotations": ["\(LocalPath.removalPrefix)\(name)": .null]]],
      type: .merge, subresource: nil)
    return nil
  }
}
