import ContainerRuntime
import Logging

/// Makes room on the disk of the node's images.
struct ImageCollector: Sendable {
  var runtime: any RuntimeService
  var logger: Logger

  static let periodSeconds = 60

  /// Runs until cancelled.
  func run() async {
    var collection = ImageCollection()
    let start = ContinuousClock.now
    while !Task.isCancelled {
      do {
        // Counted from 1, since 0 stands for never.
        try await collect(
          &collection, seconds: (ContinuousClock.now - start).components.seconds + 1)
      } catch {
        logger.debug("image garbage collection failed: \(error)")
      }
      try? await Task.sleep(for: .seconds(Self.periodSeconds))
    }
  }

  private func collect(_ collection: inout ImageCollection, seconds: Int64) async throws {
    let images = try await runtime.listImages()
    let containers = try await runtime.listContainers(podUID: nil)
    let inUse = Set(
      containers.flatMap { container in
        let volumes = container.annotations[RuntimeLabel.volumeImages] ?? ""
        return [container.image.image, container.imageRef]
          + volumes.split(separator: ",").map(String.init)
      })
    collection.observe(images, inUse: inUse, seconds: seconds)
    guard let folder = try await runtime.imageFolder(), let usage = FilesystemUsage.read(folder)
    else { return }
    let disk = ImageCollection.Disk(
      capacityBytes: Int64(clamping: usage.capacityBytes),
      availableBytes: Int64(clamping: usage.availableBytes))
    for id in collection.surplus(images, disk: disk, seconds: seconds) {
      let names = images.first { $0.id == id }?.repoTags ?? []
      logger.info("removing unused image \(names.first ?? id) to free disk space")
      do {
        try await runtime.removeImage(id)
      } catch {
        logger.warning("cannot remove image \(names.first ?? id): \(error)")
      }
    }
  }
}
