import ClusterConfiguration
import ComponentHealth
import Supervision

/// Keeps the service of a copied, disowned or stale host waiting, without any of its processes.
struct HostHold: Sendable {
  private static let tick: Duration = .milliseconds(250)
  /// In ticks.
  private static let (machinePeriod, clusterPeriod): (Int, Int) = (4, 40)

  let configured: ConfiguredHost
  let standing: HostStanding
  let health: HostHealth
  let log: @Sendable (String) -> Void

  /// Returns when the standing changes, a command asks for a pause, or the service stops.
  func run(until stop: StopSignal) async {
    let (host, home) = (configured.host, configured.home)
    let failure = standing.failure(of: configured)
    health.set(failure, of: .identity, timing: .immediate)
    defer { health.set(nil, of: .identity) }
    await HostRunner(home: home, plans: [], log: { _ in }).run {
      // After the pid file, by which the commands in this message find the service.
      log(failure?.message ?? "")
      var hasPods = standing == .disowned
      var count = 0
      while !stop.isSet, !HostPause.isRequested(home) {
        if hasPods, count % Self.clusterPeriod == 0 { hasPods = await !removePods() }
        count += 1
        try? await Task.sleep(for: Self.tick)
        if standing == .disowned, count % Self.clusterPeriod == 0,
          await configured.standingInCluster() == .enrolled
        {
          HostStanding.setDisowned(false, home: home)
          return log("the cluster accepts this host again")
        }
        // The machine may get its address after the service has started.
        if standing != .disowned, count % Self.machinePeriod == 0,
          HostStanding(of: host, home: home) != standing
        {
          return
        }
      }
    }
  }

  /// Returns whether nothing of the node runs any more. Its images and volumes stay.
  private func removePods() async -> Bool {
    guard configured.host.runsNode else { return true }
    do {
      try await NodeTeardown(host: configured.host, home: configured.home).removePods()
      log("all pods have stopped")
      return true
    } catch {
      log("cannot remove this host's pods; retrying: \(error)")
      return false
    }
  }
}
