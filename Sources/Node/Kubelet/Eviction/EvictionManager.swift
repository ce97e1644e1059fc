import ChildProcesses
import ContainerRuntime
import KubernetesClient
import KubernetesCore
import Logging
import NodeSettings
import PodNetwork

/// Frees memory and disk space while an eviction threshold is crossed: first by removing unused
/// images, then by evicting one pod at a time.
struct EvictionManager: Sendable {
  var node: NodeContext
  var monitor: PressureMonitor
  var pods: PodManager
  var images: ImageCollector

  /// The time between readings. It also lets the runtime finish deleting an evicted pod's files.
  private static let interval: Duration = .seconds(2)
  /// The longest wait for an evicted pod to release its resources; upstream's value.
  private static let cleanupTimeout: Duration = .seconds(30)
  /// The longest wait for the runtime to measure writable layers.
  private static let measurementTimeout: Duration = .seconds(15)
  /// The longest wait for the node's pods to be known before the disk reserve may be released.
  private static let startupTimeout: Duration = .seconds(30)

  /// Nil unless the kubelet sets up its node, as it does under every launcher.
  private var reserve: DiskReserve? {
    node.configuration.network.map { _ in
      DiskReserve(kubeletDirectory: node.configuration.rootDirectory)
    }
  }

  /// Runs until cancelled.
  func run() async {
    let startupDeadline = ContinuousClock.now + Self.startupTimeout
    while !Task.isCancelled {
      if monitor.imageDirectory.withLock({ $0 == nil }) {
        let directory = try? await node.runtime.imageFolder()
        monitor.imageDirectory.withLock { $0 = directory }
      }
      let arePodsKnown = await pods.hasStarted || ContinuousClock.now > startupDeadline
      var isRelieving = false
      if let shortage = monitor.observe().shortages.first { isRelieving = await relieve(shortage) }
      if arePodsKnown, !isRelieving { await updateReserve() }
      await Tick.next(Self.interval)
    }
  }

  /// Called when eviction has nothing left to do. Any earlier, a pod could fill the released space.
  private func updateReserve() async {
    guard let reserve else { return }
    if reserve.releaseIfFull() {
      node.logger.warning(
        "the disk is full; released the kubelet's reserve. Delete claims or files to free space")
    }
    guard !reserve.isAllocated else { return }
    let thresholds = node.configuration.evictionThresholds
    await OwnThread.value {
      reserve.allocate {
        max(thresholds.amount(.nodeFS, capacity: $0), thresholds.amount(.imageFS, capacity: $0))
      }
    }
  }

  /// Returns false if there is no image to remove and no pod to evict.
  private func relieve(_ shortage: EvictionThresholds.Shortage) async -> Bool {
    let resource = shortage.signal.resource
    if resource != .memory, await images.removeUnused() > 0 { return true }
    let candidates = await candidates(for: resource)
    // Measuring directories can take long enough for the shortage to end.
    guard let victim = EvictionCandidate.first(of: candidates.map(\.usage), for: resource),
      let runner = candidates.first(where: { $0.usage == victim })?.runner,
      let shortage = monitor.observe().shortages.first, shortage.signal.resource == resource
    else { return !candidates.isEmpty }
    node.logger.warning(
      "\(shortage.signal.rawValue) is \(shortage.available), below \(shortage.threshold); evicting pod \(victim.uid)"
    )
    node.metrics.countEviction(signal: shortage.signal.rawValue)
    await runner.stop(graceSeconds: shortage.graceSeconds, failure: victim.failure(for: shortage))
    let stopped = ContinuousClock.now + .seconds(min(shortage.graceSeconds, 1 << 31))
    let deadline = stopped + Self.cleanupTimeout
    var stepAt: ContinuousClock.Instant? = stopped + .seconds(3)
    while await !runner.snapshot.observed.sandboxes.isEmpty, ContinuousClock.now < deadline,
      !Task.isCancelled
    {
      // A hard threshold does not wait for the grace period of a soft eviction.
      if .now < stopped, monitor.observe().shortages.contains(where: { $0.graceSeconds == 0 }) {
        await runner.stop(graceSeconds: 0, failure: nil)
      }
      try? await Task.sleep(for: .milliseconds(200))
      // The pod is dead by now, but containerd needs free space to record that.
      guard let due = stepAt, ContinuousClock.now > due else { continue }
      reserve?.releaseStep()
      stepAt = nil
    }
    return true
  }

  private func candidates(for resource: EvictionSignal.Resource) async
    -> [(usage: EvictionCandidate, runner: PodRunner)]
  {
    let layers = resource == .memory ? [:] : await writableLayers()
    var candidates: [(usage: EvictionCandidate, runner: PodRunner)] = []
    for runner in await pods.allRunners where await runner.isActive {
      let snapshot = await runner.snapshot
      guard !snapshot.pod.isCritical else { continue }
      let usage = await usage(of: resource, snapshot, layers: layers)
      candidates.append((EvictionCandidate(snapshot.pod, resource: resource, usage: usage), runner))
    }
    return candidates
  }

  /// Returns a pod's use of a resource, in bytes or inodes.
  private func usage(
    of resource: EvictionSignal.Resource, _ snapshot: PodSnapshot, layers: [String: FolderUsage]
  ) async -> Int64 {
    if resource == .memory { return node.cgroup(of: snapshot.pod).memoryInUse(container: "") ?? 0 }
    var usage = snapshot.observed.containers.compactMap { layers[$0.id] }.reduce(FolderUsage(), +)
    let files = node.files(of: snapshot.pod)
    // The walk stays on one file system, which leaves out memory-backed volumes.
    for directory in [files.directory, files.logDirectory] {
      usage = await usage + DiskSurvey.measure(skippingMountsIn: directory)
    }
    return Int64(clamping: resource == .inodes ? usage.inodes : usage.bytes)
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
