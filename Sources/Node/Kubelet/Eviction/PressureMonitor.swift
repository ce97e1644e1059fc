import ChildProcesses
import NodeSettings
import Synchronization

/// Reads the eviction signals from the kernel. Each call takes a fresh reading.
final class PressureMonitor: Sendable {
  private let configuration: KubeletConfiguration
  private let cgroups: NodeCgroups
  private let podMemoryLimit: Int64?
  private let start: ContinuousClock.Instant = .now
  private let tracker: Mutex<ShortageTracker>
  /// A path on the runtime's image file system; nil until the runtime has reported it.
  let imageDirectory: Mutex<String?> = Mutex(nil)

  init(configuration: KubeletConfiguration, cgroups: NodeCgroups, allocatable: NodeAllocatable) {
    self.configuration = configuration
    self.cgroups = cgroups
    podMemoryLimit = allocatable.podCapacity.memoryBytes
    tracker = Mutex(
      ShortageTracker(hard: configuration.evictionThresholds, policy: configuration.eviction))
  }

  /// Returns the shortages that call for eviction, most urgent first, and the true node conditions.
  func observe() -> (shortages: [EvictionThresholds.Shortage], conditions: Set<PressureCondition>) {
    // Reading under the lock keeps concurrent callers from recording out of order.
    tracker.withLock { $0.record(observations(), now: .now - start) }
  }

  private func observations() -> [EvictionSignal: EvictionSignal.Observation] {
    var signals: [EvictionSignal: EvictionSignal.Observation] = [:]
    signals[.memory] = Self.memory(meminfo: KernelFile.text("/proc/meminfo"))
    if let podMemoryLimit, let used = cgroups.root.unreclaimableMemory() {
      signals[.allocatableMemory] = .init(
        available: podMemoryLimit - used, capacity: podMemoryLimit)
    }
    let fileSystems: [(path: String?, bytes: EvictionSignal, inodes: EvictionSignal)] = [
      (configuration.rootDirectory, .nodeFS, .nodeFSInodes),
      (imageDirectory.withLock { $0 }, .imageFS, .imageFSInodes),
    ]
    for fileSystem in fileSystems {
      guard let usage = fileSystem.path.flatMap(FilesystemUsage.read) else { continue }
      signals[fileSystem.bytes] = .init(
        available: Int64(clamping: usage.availableBytes),
        capacity: Int64(clamping: usage.capacityBytes))
      signals[fileSystem.inodes] = .init(
        available: Int64(clamping: usage.inodesFree), capacity: Int64(clamping: usage.inodes))
    }
    return signals
  }

  /// Reads `MemAvailable`, which counts all reclaimable page cache as free. Upstream counts the
  /// active part as used, and so evicts pods that merely read large files.
  static func memory(meminfo: String) -> EvictionSignal.Observation? {
    func bytes(_ name: String) -> Int64? {
      meminfo.utf8.split(separator: UInt8(ascii: "\n")).lazy.map { Substring($0) }.first {
        $0.hasPrefix("\(name):")
      }?
      .split(separator: " ").dropFirst().first.flatMap { Int64($0) }.map { $0 &* 1024 }
    }
    guard let available = bytes("MemAvailable"), let total = bytes("MemTotal") else { return nil }
    return .init(available: available, capacity: total)
  }
}
