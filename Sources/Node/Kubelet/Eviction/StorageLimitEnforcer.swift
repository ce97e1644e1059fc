import KubernetesCore

/// Evicts pods that exceed their `ephemeral-storage` limit or an `emptyDir` `sizeLimit`.
struct StorageLimitEnforcer: Sendable {
  private static let interval: Duration = .seconds(30)

  var node: NodeContext
  var pods: PodManager

  /// Runs until cancelled.
  func run() async {
    while (try? await Task.sleep(for: Self.interval)) != nil {
      var layers: [String: UInt64]?
      for runner in await pods.allRunners where await runner.isActive {
        let snapshot = await runner.snapshot
        guard let limits = StorageLimits(snapshot.pod) else { continue }
        if layers == nil {
          let stats = (try? await node.runtime.listContainerStats()) ?? []
          layers = Dictionary(stats.map { ($0.attributes.id, $0.writableLayer.usedBytes.value) }) {
            $1
          }
        }
        guard let violation = await limits.violation(by: usage(snapshot, layers: layers ?? [:]))
        else { continue }
        // As upstream: one second, in which a `preStop` hook begins.
        await runner.stop(graceSeconds: 1, failure: violation)
      }
    }
  }

  /// - Parameter layers: The bytes in each container's writable layer, by container ID.
  private func usage(_ snapshot: PodSnapshot, layers: [String: UInt64]) async -> StorageLimits.Usage
  {
    var usage = StorageLimits.Usage()
    for (name, volume) in snapshot.volumes.volumes {
      // A mount point is not on the node's disk.
      guard let mounted = volume.mounted, mounted.accounting == .directory,
        !MemoryFolder.isMounted(mounted.path)
      else { continue }
      usage.volumes[name] = await DiskSurvey.measure(mounted.path).bytes
    }
    let logs = node.files(of: snapshot.pod).logDirectory
    for instance in snapshot.observed.containers where instance.state == .running {
      let output = await DiskSurvey.measure("\(logs)/\(instance.name)").bytes
      usage.containers[instance.name] = (layers[instance.id] ?? 0) &+ output
    }
    return usage
  }
}
