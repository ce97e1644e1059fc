import ClusterMessages
import ComponentHealth
import MetricFamilies
import Synchronization

/// Turns the reports of a `SlownessDetector` into health values and metrics.
final class SlownessMonitor: Sendable {
  private struct State {
    var detector: SlownessDetector = SlownessDetector()
    var reports: [SlownessDetector.Report] = []
  }

  let health: HealthMonitor<SlownessComponent> = HealthMonitor()
  private let state: Mutex<State> = Mutex(State())

  func observe(_ status: ServerStatus) {
    state.withLock { state in
      state.reports = state.detector.observe(status, now: .now)
      for component in SlownessComponent.allCases {
        var failures: [String: ComponentFailure] = [:]
        for report in state.reports where report.component == component {
          failures[String(report.server)] = report.failure
        }
        health.replace(failures, of: component, timing: .immediate)
      }
    }
  }

  /// Returns the reports and the measurements behind them.
  func metrics(_ status: ServerStatus) -> [MetricFamily] {
    guard let own = status.id, let ownSync = status.syncMilliseconds else { return [] }
    var slow = MetricFamily(
      "taffrail_server_slow_seconds", .gauge,
      "Sync time or round trip of a server while it is reported as slow, and otherwise 0.")
    let reports = state.withLock { $0.reports }
    for id in [own] + (status.peers ?? []).compactMap(\.id) {
      for component in [SlownessComponent.disk, .link] {
        let time = reports.first { $0.server == id && $0.component == component }?.milliseconds
        slow.add(Double(time ?? 0) / 1_000, ["component": component.rawValue, "server": "\(id)"])
      }
    }
    var sync = MetricFamily(
      "taffrail_log_recent_sync_seconds", .gauge,
      "Recent time to sync the log, or the age of the sync in flight if that is longer.")
    sync.add(Double(ownSync) / 1_000)
    var roundTrip = MetricFamily(
      "taffrail_peer_round_trip_seconds", .gauge, "Recent round trip to a connected peer.")
    for peer in status.peers ?? [] {
      guard let id = peer.id, let time = peer.roundTripMilliseconds else { continue }
      roundTrip.add(Double(time) / 1_000, ["peer": "\(id)"])
    }
    return [slow, sync, roundTrip]
  }
}
