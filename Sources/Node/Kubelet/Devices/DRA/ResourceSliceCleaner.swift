import KubernetesClient
import KubernetesCore
import Logging

/// Deletes the node's ResourceSlices of DRA drivers that are gone, so that no more claims are
/// allocated from them.
struct ResourceSliceCleaner: Sendable {
  var nodeName: String
  var client: any KubernetesClient
  var drivers: DRADrivers
  var logger: Logger
  /// The time that a driver has to come back, which covers a restart of its pod.
  var delay: Duration = .seconds(30)

  /// Runs until cancelled.
  func run() async {
    var lastSeen: [String: ContinuousClock.Instant] = [:]
    var hasListed = false
    while !Task.isCancelled {
      if !hasListed, let slices = try? await slices() {
        // The drivers of an earlier kubelet run must register again.
        for slice in slices { lastSeen[slice.spec.driver] = .now }
        hasListed = true
      }
      let present = await drivers.survey()
      for driver in present { lastSeen[driver] = .now }
      for (driver, time) in lastSeen where !present.contains(driver) && .now - time >= delay {
        do {
          try await deleteSlices(of: driver)
          lastSeen[driver] = nil
        } catch {
          logger.warning("cannot delete the ResourceSlices of DRA driver \(driver): \(error)")
        }
      }
      try? await Task.sleep(for: delay / 10)
    }
  }

  private func slices() async throws -> [ResourceV1.ResourceSlice] {
    let options = ListOptions(fieldSelector: "spec.nodeName=\(nodeName)")
    return try await client.list(.resourceSlices, namespace: nil, options: options).items
      .map(ResourceV1.ResourceSlice.init(_:))
  }

  private func deleteSlices(of driver: String) async throws {
    for slice in try await slices() where slice.spec.driver == driver {
      do {
        try await WriteContext.with(WriteCause(reason: "DRA driver \(driver) left the node")) {
          try await client.delete(
            .resourceSlices, namespace: nil, name: slice.metadata.name,
            options: DeleteOptions(preconditionUID: slice.metadata.uid))
        }
        logger.info("deleted ResourceSlice \(slice.metadata.name): DRA driver \(driver) is gone")
      } catch let status as APIStatus where status.code == 404 || status.code == 409 {
        // Deleted or replaced since the list.
      }
    }
  }
}
