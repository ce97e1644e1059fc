import ContainerRuntime
import Logging

/// Makes room on the disk of the node's images.
actor ImageCollector {
  private let runtime: any RuntimeService
  private let logger: Logger
  private let start = ContinuousClock.now
  private var collection: ImageCollection

  static let periodSeconds = 60

  init(runtime: any RuntimeService, configuration: KubeletConfiguration, logger: Logger) {
    collection = ImageCollection(policy: configuration.imageCollection)
    self.runtime = runtime
    self.logger = logger
  }

  /// Runs until cancelled.
  func run() async {
    while !Task.isCancelled {
      do {
        try await collect()
      } catch {
        logger.debug("image garbage collection failed: \(error)")
      }
      try? await Task.sleep(for: .seconds(Self.periodSeconds))
    }
  }

  /// Removes every unused image, to relieve disk pressure. Returns how many were removed.
  func removeUnused() async -> Int {
    guard let (images, seconds) = try? await observe() else { return 0 }
    return await remove(collection.removable(images, seconds: seconds).map(\.id), of: images)
  }

  private func collect() async throws {
    var (images, seconds) = try await observe()
    if await remove(collection.expired(images, seconds: seconds), of: images) > 0 {
      (images, seconds) = try await observe()
    }
    guard let folder = try await runtime.imageFolder(), let usage = FilesystemUsage.read(folder)
    else { return }
    let disk = ImageCollection.Disk(
      capacityBytes: Int64(clamping: usage.capacityBytes),
      availableBytes: Int64(clamping: usage.availableBytes))
    let all = images
    await collection.removeSurplus(all, disk: disk, seconds: seconds) {
      await self.remove([$0], of: all) > 0
    }
  }

  private func observe() async throws -> (images: [Image], seconds: Int64) {
    let images = try await runtime.listImages()
    let containers = try await runtime.listContainers(podUID: nil)
    let inUse = Set(
      containers.flatMap { container in
        let volumes = container.annotations[RuntimeLabel.volumeImages] ?? ""
        return [container.image.image, container.imageRef, container.imageID]
          + volumes.split(separator: ",").map(String.init)
      })
    // Counted from 1, since 0 stands for never.
    let seconds = (ContinuousClock.now - start).components.seconds + 1
    collection.observe(images, inUse: inUse, seconds: seconds)
    return (images, seconds)
  }

  private func remove(_ ids: [String], of images: [Image]) async -> Int {
    var removed = 0
    for id in ids {
      let names = images.first { $0.id == id }?.repoTags ?? []
      logger.info("removing unused image \(names.first ?? id) to free disk space")
      do {
        try await runtime.removeImage(id)
        removed += 1
      } catch {
        logger.warning("cannot remove image \(names.first ?? id): \(error)")
      }
    }
    return removed
  }
}
