import ContainerRuntime
import KubernetesClient
import KubernetesCore
import Logging

/// Frees memory and disk space while an eviction threshold is crossed: first by removing unused
/// images, then by evicting one pod at a time.
struct EvictionManager: Sendable {
  var node: NodeServices
  var monitor: PressureMonitor
  var pods: PodManager
  var images: ImageCollector

  /// The time between readings. It also lets the runtime finish deleting an evicted pod's files.
  private static let interval: Duration = .seconds(2)
  /// The longest wait for an evicted pod to release its resources; upstream's value.
  private static let cleanupTimeout: Duration = .seconds(30)
  /// The longest wait for the runtime to measure writable layers.
  private static let measurementTimeout: Duration = .seconds(15)

  /// Runs until cancelled.
  func run() async {
    while !Task.isCancelled {
      if monitor.imageDirectory.withLock({ $0 == nil }) {
        let directory = try? await node.runtime.imageFolder()
        monitor.imageDirectory.withLock { $0 = directory }
      }
      if let shortage = monitor.observe().shortages.first { await relieve(shortage) }
      try? await Task.sleep(for: Self.interval)
    }
  }

  private func relieve(_ shortage: EvictionThresholds.Shortage) async {
    let resource = shortage.signal.resource
    if resource != .memory, await images.removeUnused() > 0 { return }
    let candidates = await candidates(for: resource)
    // Measuring directories can take long enough for the shortage to end.
    guard let victim = EvictionCandidate.first(of: candidates.map(\.usage), for: resource),
      let runner = candidates.first(where: { $0.usage == victim })?.runner,
      let shortage = monitor.observe().shortages.first, shortage.signal.resource == resource
    else { return }
    node.logger.warning(
      "\(shortage.signal.rawValue) is \(shortage.available), below \(shortage.threshold); evicting pod \(victim.uid)"
    )
    await runner.evict(victim.failure(for: shortage))
    let deadline = ContinuousClock.now + Self.cleanupTimeout
    while await runner.holdsResources, ContinuousClock.now < deadline, !Task.isCancelled {
      try? await Task.sleep(for: .milliseconds(200))
    }
  }

  private func candidates(for resource: EvictionSignal.Resource) async
    -> [(usage: EvictionCandidate, runner: PodRunner)]
  {
    let layers = resource == .memory ? [:] : await writableLayers()
    var candidates: [(usage: EvictionCandidate, runner: PodRunner)] = []
    for runner in await pods.allRunners {
      guard let usage = await runner.evictionCandidate(for: resource, layers: layers) else {
        continue
      }
      candidates.append((usage, runner))
    }
    return candidates
  }

  /// Returns the size of each container's writable layer, by container ID. containerd measures them
  /// every 10 s, so this waits for its next pass: an older one would miss the pod that has just
  /// filled the disk. A memory shortage ends the wait.
  private func writableLayers() async -> [String: FolderUsage] {
    let (start, deadline) = (Timestamp.now, ContinuousClock.now + Self.measurementTimeout)
    var stats: [ContainerStats] = []
    while !Task.isCancelled {
      stats = (try? await node.runtime.listContainerStats()) ?? []
      guard stats.contains(where: { Timestamp(nanoseconds: $0.writableLayer.timestamp) < start }),
        ContinuousClock.now < deadline, monitor.observe().shortages.first?.signal.condition == .disk
      else { break }
      try? await Task.sleep(for: .seconds(1))
    }
    var layers: [String: FolderUsage] = [:]
    for container in stats {
      layers[container.attributes.id] = FolderUsage(
        bytes: container.writableLayer.usedBytes.value,
        inodes: container.writableLayer.inodesUsed.value)
    }
    return layers
  }
}
