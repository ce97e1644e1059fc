import JSONDocument
import KubernetesClient
import KubernetesCore
import PluginProtocols

/// Expands published volumes whose claims wait for the node.
///
/// A node may get its claims but not watch them. Each set-up reads its claim, and only one that
/// shows an expansion under way is polled.
actor CSIExpander {
  private struct Entry {
    /// The size that the volume is known to have on this node.
    var size: Quantity
    /// The newest version from a set-up or a poll.
    var claim: CoreV1.PersistentVolumeClaim
    var isBusy: Bool = false
    var failures: Int = 0
    /// Nil after the driver declined to expand a volume in use, until the next publish.
    var retryAt: ContinuousClock.Instant? = .now
  }

  private static let pollInterval: Duration = .seconds(2)

  private let volumes: CSIVolumes
  private let drivers: CSIDrivers
  private let client: any KubernetesClient
  private let events: PodEvents
  private var entries: [CSIVolumeID: Entry] = [:]

  init(volumes: CSIVolumes, drivers: CSIDrivers, client: any KubernetesClient, events: PodEvents) {
    (self.volumes, self.drivers, self.client, self.events) = (volumes, drivers, client, events)
  }

  /// Runs until cancelled.
  func run() async {
    await withDiscardingTaskGroup { group in
      while await Tick.next(Self.pollInterval) {
        let writable = await volumes.published.filter { !$0.isReadOnly }
        let current = Dictionary(writable.map { ($0.id, $0) }) {
          Self.isNewer($1.claim, than: $0.claim) ? $1 : $0
        }
        entries = entries.filter { current[$0.key] != nil || $0.value.isBusy }
        for volume in current.values { group.addTask { await self.check(volume) } }
      }
    }
  }

  /// Expands a volume if that is due. Errors become events, and never keep a pod from starting.
  ///
  /// - Parameter isNewlyPublished: Whether to ignore the back-off.
  func check(_ volume: CSIVolume, isNewlyPublished: Bool = false) async {
    guard !volume.record.isInline, !volume.isReadOnly,
      let driver = drivers.client(of: volume.id.driver), driver.capabilities.contains(.expandVolume)
    else { return }
    var entry =
      entries[volume.id]
      ?? Entry(size: ClaimExpansion.capacity(of: volume.claim), claim: volume.claim)
    if Self.isNewer(volume.claim, than: entry.claim) { entry.claim = volume.claim }
    guard !entry.isBusy, isNewlyPublished || entry.retryAt.map({ $0 <= .now }) == true else {
      return
    }
    // The set-up's copy of the claim can be old after a long wait for the volume.
    entry.isBusy =
      isNewlyPublished || ClaimExpansion.isUnderWay(entry.claim)
      || ClaimExpansion.due(entry.claim, volume: volume.persistentVolume, nodeSize: entry.size)
        != nil
    entries[volume.id] = entry
    guard entry.isBusy else { return }
    do {
      // An unreachable API server is no reason to back off.
      if let claim = try? await read(volume.claim) {
        entry.claim = claim
        entry.size = try await expand(volume, claim, from: entry.size, driver)
      }
      (entry.failures, entry.retryAt) = (0, .now)
    } catch {
      entry.failures += 1
      entry.retryAt =
        (error as? PluginError)?.code == .failedPrecondition
        ? nil : .now + .seconds(StartFailures.delaySeconds(after: entry.failures) * 4)
    }
    entry.isBusy = false
    entries[volume.id] = entry
  }

  /// Returns the size that the volume then has on this node.
  private func expand(
    _ volume: CSIVolume, _ claim: CoreV1.PersistentVolumeClaim, from size: Quantity,
    _ driver: CSIDriverClient
  ) async throws -> Quantity {
    var persistent = volume.persistentVolume
    if ClaimExpansion.needsVolume(claim) {
      persistent = CoreV1.PersistentVolume(
        try await client.get(.persistentVolumes, namespace: nil, name: volume.record.name))
    }
    guard let expansion = ClaimExpansion.due(claim, volume: persistent, nodeSize: size) else {
      return size
    }
    do {
      if expansion.updatesClaim { _ = try await update(claim, expansion.begin) }
      guard try await volumes.expand(volume, to: expansion.size, driver) else { return size }
      if expansion.updatesClaim { _ = try await update(read(claim), for: expansion) }
    } catch {
      if error is CancellationError || (error as? APIStatus)?.code == 409 { return size }
      report(.warning, "VolumeResizeFailed", "failed", PodError.message(of: error), volume)
      if let failure = error as? PluginError, failure.isFinal, expansion.updatesClaim {
        let isInfeasible = [.invalidArgument, .outOfRange, .notFound].contains(failure.code)
        _ = try? await update(read(claim)) {
          expansion.fail(&$0, message: "\(failure)", isInfeasible: isInfeasible, now: .now)
        }
      }
      throw error
    }
    report(.normal, "FileSystemResizeSuccessful", "succeeded", volume.pod.spec.nodeName, volume)
    return expansion.size
  }

  private static func isNewer(
    _ claim: CoreV1.PersistentVolumeClaim, than other: CoreV1.PersistentVolumeClaim
  ) -> Bool {
    UInt64(claim.metadata.resourceVersion) ?? 0 > UInt64(other.metadata.resourceVersion) ?? 0
  }

  private func read(_ claim: CoreV1.PersistentVolumeClaim) async throws
    -> CoreV1.PersistentVolumeClaim
  {
    CoreV1.PersistentVolumeClaim(
      try await client.get(
        .persistentVolumeClaims, namespace: claim.metadata.namespace, name: claim.metadata.name))
  }

  /// Completes a claim, unless the resizer has begun a larger expansion meanwhile.
  private func update(_ claim: CoreV1.PersistentVolumeClaim, for expansion: ClaimExpansion)
    async throws -> CoreV1.PersistentVolumeClaim
  {
    let allocated = claim.status.allocatedResources["storage"] ?? expansion.size
    return allocated == expansion.size ? try await update(claim, expansion.complete) : claim
  }

  private func update(
    _ old: CoreV1.PersistentVolumeClaim, _ change: (inout CoreV1.PersistentVolumeClaim) -> Void
  ) async throws -> CoreV1.PersistentVolumeClaim {
    var new = old
    change(&new)
    guard new != old else { return old }
    var patch = MergePatch.difference(from: old.json, to: new.json)
    patch.set(.string(old.metadata.resourceVersion), at: "metadata", "resourceVersion")
    return CoreV1.PersistentVolumeClaim(
      try await client.patch(
        .persistentVolumeClaims, namespace: old.metadata.namespace, name: old.metadata.name,
        patch: patch, type: .merge, subresource: "status"))
  }

  private func report(
    _ kind: RecordedEvent.Kind, _ reason: String, _ result: String, _ detail: String,
    _ volume: CSIVolume
  ) {
    let message =
      "MountVolume.NodeExpandVolume \(result) for volume \"\(volume.record.name)\" "
      + (kind == .warning ? ": " : "") + detail
    for (name, object) in [("Pod", volume.pod.json), ("PersistentVolumeClaim", volume.claim.json)] {
      events.recorder.record(
        about: ObjectReference(apiVersion: "v1", kind: name, object: object), kind, reason: reason,
        message: message)
    }
  }
}
