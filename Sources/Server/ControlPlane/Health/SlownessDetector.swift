import ClusterMessages
import ComponentHealth

/// Finds the slow servers in successive statuses of one replica. Pure.
///
/// The leader reports for all servers, because a slow one may be unable to record its own report.
/// Every replica keeps the measurements, so that a new leader continues the reports at once.
struct SlownessDetector: Sendable {
  struct Report: Sendable, Equatable {
    var component: SlownessComponent
    /// The ID of the slow server.
    var server: Int64
    /// The sync time or round trip; nil for a snapshot.
    var milliseconds: Int64?
    var failure: ComponentFailure
  }

  /// One measurement with hysteresis, in both its value and its duration.
  private struct Gauge: Sendable {
    /// The latest slow value; nil unless the slowness has lasted for `onset`.
    private(set) var lasting: Int64?
    /// Since when every sample has contradicted `lasting`.
    private var changing: ContinuousClock.Instant?

    mutating func observe(_ value: Int64?, threshold: Int64, now: ContinuousClock.Instant) {
      let isReported = lasting != nil
      let slow = value.flatMap { $0 >= (isReported ? threshold * 2 / 3 : threshold) ? $0 : nil }
      if (slow != nil) != isReported {
        let since = changing ?? now
        changing = since
        guard now - since >= (isReported ? recovery : onset) else { return }
      }
      (lasting, changing) = (slow, nil)
    }
  }

  /// The election timeout of a healthy cluster. etcd's alert has 500 ms, and a timeout of 1 s.
  static let syncThresholdMilliseconds: Int64 = 300
  /// Half of that timeout, and the threshold of etcd's alert.
  static let roundTripThresholdMilliseconds: Int64 = 150
  /// The time for which every sample must be slow before a report begins.
  static let onset: Duration = .seconds(10)
  /// The time for which every sample must be fast or missing before it ends.
  static let recovery: Duration = .seconds(4)

  /// By server ID.
  private var syncs: [Int64: Gauge] = [:]
  private var roundTrips: [Int64: Gauge] = [:]

  /// Takes a sample, and returns the reports that this replica makes now.
  mutating func observe(_ status: ServerStatus, now: ContinuousClock.Instant) -> [Report] {
    guard let own = status.id else { return [] }
    let earlier = exchange(&self, with: SlownessDetector())
    syncs[own] = earlier.syncs[own] ?? Gauge()
    syncs[own]?.observe(
      status.syncMilliseconds, threshold: Self.syncThresholdMilliseconds, now: now)
    for peer in status.peers ?? [] {
      guard let id = peer.id else { continue }
      (syncs[id], roundTrips[id]) = (
        earlier.syncs[id] ?? Gauge(), earlier.roundTrips[id] ?? Gauge()
      )
      syncs[id]?.observe(peer.syncMilliseconds, threshold: Self.syncThresholdMilliseconds, now: now)
      roundTrips[id]?.observe(
        peer.roundTripMilliseconds, threshold: Self.roundTripThresholdMilliseconds, now: now)
    }
    if status.role == "leader" {
      return disks(status) + links(status, own: own) + snapshots(status)
    }
    // A leader that reports no sync time is of a release that makes no reports either.
    let isCovered = status.peer(status.leader)?.syncMilliseconds != nil
    return isCovered ? [] : disks(status).filter { $0.server == own }
  }

  private static func lasting(_ gauges: [Int64: Gauge]) -> [(server: Int64, milliseconds: Int64)] {
    gauges.compactMap { id, gauge in gauge.lasting.map { (id, $0) } }.sorted { $0.0 < $1.0 }
  }

  private func disks(_ status: ServerStatus) -> [Report] {
    Self.lasting(syncs).map { id, time in
      Report(
        component: .disk, server: id, milliseconds: time,
        failure: ComponentFailure(
          cause: "\(status.label(ofServer: id)) takes \(time) ms to sync its log",
          remedy: "give server \(id) a faster disk, or move other load off it"))
    }
  }

  /// Names the leader itself if it is far from several peers and near to no quorum.
  private func links(_ status: ServerStatus, own: Int64) -> [Report] {
    func report(_ id: Int64, _ time: Int64, to other: String) -> Report {
      Report(
        component: .link, server: id, milliseconds: time,
        failure: ComponentFailure(
          cause: "\(status.label(ofServer: id)) has a round trip of \(time) ms to \(other)",
          remedy: "check the network of server \(id)"))
    }
    let (far, voters) = (Self.lasting(roundTrips), status.voters)
    let times = far.filter { voters.contains($0.server) }.map(\.milliseconds)
    let near = voters.count { id in
      id == own || status.peer(id)?.connected == true && roundTrips[id]?.lasting == nil
    }
    if times.count > 1, near <= voters.count / 2, let nearest = times.min() {
      return [report(own, nearest, to: "a quorum")]
    }
    return far.map { report($0.server, $0.milliseconds, to: "the leader") }
  }

  private func snapshots(_ status: ServerStatus) -> [Report] {
    (status.peers ?? []).compactMap { peer in
      guard let id = peer.id, let snapshot = peer.snapshot else { return nil }
      let (bytes, total) = (snapshot.bytes ?? 0, snapshot.totalBytes ?? 0)
      let mebibytes = (Double(total) / 1_048_576 * 10).rounded() / 10
      let progress = total > 0 ? ": \(min(bytes, total) * 100 / total)% of \(mebibytes) MiB" : ""
      return Report(
        component: .snapshot, server: id,
        failure: ComponentFailure(
          cause: "\(status.label(ofServer: id)) is receiving a snapshot\(progress)",
          remedy: "keep server \(id) running until it has caught up"))
    }
  }
}
