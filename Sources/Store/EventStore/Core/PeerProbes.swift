import Raft

/// A replica's measurements of itself, in milliseconds.
public struct SpeedReport: Sendable, Hashable {
  /// The recent duration of a sync, or the age of the sync in flight if that is longer.
  public var sync: UInt32
  /// The time that it would need for a write as the leader; nil if it should not lead.
  public var commit: UInt32?

  public init(sync: UInt32, commit: UInt32?) {
    self.sync = sync
    self.commit = commit
  }
}

/// Round trips to the peers and their reports, from probes that every replica sends to every other.
struct PeerProbes: Sendable {
  struct Measurement: Sendable {
    /// In milliseconds; nil until the first response.
    var roundTrip: UInt32?
    var report: SpeedReport
    /// The ticks of the last response to a probe, and of the last report.
    var respondedAt: Int = 0
    var reportedAt: Int
  }

  static let intervalTicks: Int = 100
  /// The silence after which a peer's measurements are dropped.
  static let expiryTicks: Int = 3 * intervalTicks
  /// A change of a report by less is not worth an early probe.
  private static let significantTicks: Int = 10

  private(set) var measurements: [ReplicaID: Measurement] = [:]
  private var sent: (tick: Int, report: SpeedReport)?

  /// Whether probes are due, and if so notes them as sent. A report that has doubled goes out at
  /// once, so that no peer takes this replica for a fast one.
  mutating func takeDue(_ report: SpeedReport, now: Int, tickMilliseconds: Int) -> Bool {
    if let sent, now - sent.tick < Self.intervalTicks {
      func hasDoubled(_ new: UInt32?, from old: UInt32?) -> Bool {
        guard let old else { return false }
        guard let new else { return true }
        return Int(new) >= max(2 * Int(old), Self.significantTicks * tickMilliseconds)
      }
      guard
        hasDoubled(report.sync, from: sent.report.sync)
          || hasDoubled(report.commit, from: sent.report.commit)
      else { return false }
    }
    sent = (now, report)
    return true
  }

  /// Records a peer's probe, or with `roundTrip` its response to one.
  mutating func record(_ report: SpeedReport, roundTrip: UInt32?, from peer: ReplicaID, now: Int) {
    var measurement = measurements[peer] ?? Measurement(report: report, reportedAt: now)
    (measurement.report, measurement.reportedAt) = (report, now)
    if let roundTrip { (measurement.roundTrip, measurement.respondedAt) = (roundTrip, now) }
    measurements[peer] = measurement
  }

  mutating func forget(_ peer: ReplicaID) { measurements[peer] = nil }

  /// The peers whose measurements are too old.
  func expired(now: Int) -> [ReplicaID] {
    measurements.filter { _, measurement in
      let renewedAt =
        measurement.roundTrip == nil ? measurement.reportedAt : measurement.respondedAt
      return now - renewedAt > Self.expiryTicks
    }
    .keys.sorted()
  }
}
