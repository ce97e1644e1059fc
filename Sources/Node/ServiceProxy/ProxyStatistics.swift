import JSONDocument
import KubernetesClient
import KubernetesCore
import MetricFamilies

/// The measurements behind kube-proxy's `kubeproxy_*` metrics, for one IP family. Pure: times are passed in.
struct ProxyStatistics: Sendable {
  private struct ChangeCount {
    var total: Int = 0
    var pending: Int = 0

    mutating func add() {
      total += 1
      pending += 1
    }
  }

  private static let triggerAnnotation: String = "endpoints.kubernetes.io/last-change-trigger-time"
  private static let syncBounds: [Double] = LatencyHistogram.exponentialBounds(
    from: 0.001, factor: 2, count: 15)
  private static let programmingBounds: [Double] = [
    [0.25, 0.5], Array(stride(from: 1.0, to: 60, by: 1)),
    Array(stride(from: 60.0, to: 120, by: 5)), Array(stride(from: 120.0, through: 300, by: 30)),
  ].flatMap { $0 }

  private let ipFamily: IPFamily
  private let startedAt: Timestamp
  private var lastQueued: Timestamp
  private var lastSync: Timestamp = Timestamp(microseconds: 0)
  private var serviceChanges: ChangeCount = ChangeCount()
  private var endpointChanges: ChangeCount = ChangeCount()
  /// The earliest trigger time of each EndpointSlice whose change no sync has read yet.
  private var queuedTriggers: [ObjectKey: Timestamp] = [:]
  /// The same for changes that a sync has read but not yet written.
  private var syncingTriggers: [ObjectKey: Timestamp] = [:]
  private var fullSyncs: LatencyHistogram = LatencyHistogram(bounds: syncBounds)
  private var partialSyncs: LatencyHistogram = LatencyHistogram(bounds: syncBounds)
  private var programming: LatencyHistogram = LatencyHistogram(bounds: programmingBounds)
  private var failures: Int = 0
  var deletedConntrackEntries: Int = 0

  init(family: IPFamily, now: Timestamp) {
    ipFamily = family
    startedAt = now
    lastQueued = now
  }

  mutating func serviceChanged(now: Timestamp) {
    serviceChanges.add()
    lastQueued = now
  }

  /// - Parameter new: Nil if the EndpointSlice was deleted.
  mutating func sliceChanged(_ key: ObjectKey, old: JSONValue?, new: JSONValue?, now: Timestamp) {
    endpointChanges.add()
    lastQueued = now
    guard let new else {
      (queuedTriggers[key], syncingTriggers[key]) = (nil, nil)
      return
    }
    // The initial list has the triggers of changes that were programmed long ago.
    guard let text = new.meta.annotation(Self.triggerAnnotation),
      text != old?.meta.annotation(Self.triggerAnnotation),
      let trigger = Timestamp(parsing: text), trigger > startedAt
    else { return }
    queuedTriggers[key] = min(trigger, queuedTriggers[key] ?? trigger)
  }

  mutating func syncStarted() {
    (serviceChanges.pending, endpointChanges.pending) = (0, 0)
    syncingTriggers.merge(queuedTriggers) { min($0, $1) }
    queuedTriggers = [:]
  }

  mutating func syncEnded(isFull: Bool, succeeded: Bool, nanoseconds: Int64, now: Timestamp) {
    if isFull {
      fullSyncs.record(nanoseconds: UInt64(clamping: nanoseconds))
    } else {
      partialSyncs.record(nanoseconds: UInt64(clamping: nanoseconds))
    }
    guard succeeded else {
      failures += 1
      return
    }
    lastSync = now
    for trigger in syncingTriggers.values {
      programming.record(Double(max(0, now.milliseconds(since: trigger))) / 1_000)
    }
    syncingTriggers = [:]
  }

  /// Returns the metrics of all IP families, each name once.
  static func metrics(_ all: [ProxyStatistics]) -> [MetricFamily] {
    let labeled = all.map(\.labeledMetrics)
    let merged = (labeled.first ?? []).enumerated().map { index, metric in
      MetricFamily(metric.name, metric.kind, metric.help, labeled.flatMap { $0[index].samples })
    }
    // These have no `ip_family` label. Every family sees a Service, but only one an EndpointSlice.
    let services = ChangeCount(
      total: all.map(\.serviceChanges.total).max() ?? 0,
      pending: all.map(\.serviceChanges.pending).max() ?? 0)
    let endpoints = ChangeCount(
      total: all.map(\.endpointChanges.total).reduce(0, +),
      pending: all.map(\.endpointChanges.pending).reduce(0, +))
    return merged + families(services, "service") + families(endpoints, "endpoint")
  }

  private var labeledMetrics: [MetricFamily] {
    var syncs = fullSyncs
    syncs.merge(partialSyncs)
    return [
      family("sync_proxy_rules_duration_seconds", "Time to write the rules.", syncs),
      family(
        "sync_full_proxy_rules_duration_seconds", "Time to replace all rules.", fullSyncs),
      family(
        "sync_partial_proxy_rules_duration_seconds", "Time to write the changed rules.",
        partialSyncs),
      family(
        "network_programming_duration_seconds",
        "Time from the change of a pod or Service until its rules are written.", programming),
      family(
        "sync_proxy_rules_last_timestamp_seconds", .gauge,
        "Time of the last successful sync, in Unix seconds.", Double(lastSync.microseconds) / 1e6),
      family(
        "sync_proxy_rules_last_queued_timestamp_seconds", .gauge,
        "Time of the last change that needed a sync, in Unix seconds.",
        Double(lastQueued.microseconds) / 1e6),
      family(
        "sync_proxy_rules_nftables_sync_failures_total", .counter, "Syncs that failed.",
        Double(failures)),
      family(
        "conntrack_reconciler_deleted_entries_total", .counter,
        "Stale UDP conntrack entries that were deleted.", Double(deletedConntrackEntries)),
    ]
  }

  private static func families(_ changes: ChangeCount, _ kind: String) -> [MetricFamily] {
    let name = "kubeproxy_sync_proxy_rules_\(kind)_changes"
    return [
      MetricFamily("\(name)_total", .counter, "Observed \(kind) changes.", value: changes.total),
      MetricFamily(
        "\(name)_pending", .gauge, "Observed \(kind) changes that wait for a sync.",
        value: changes.pending),
    ]
  }

  private func family(_ name: String, _ help: String, _ histogram: LatencyHistogram)
    -> MetricFamily
  {
    var family = MetricFamily("kubeproxy_\(name)", .histogram, help)
    family.add(histogram, ["ip_family": ipFamily.rawValue])
    return family
  }

  private func family(
    _ name: String, _ kind: MetricFamily.Kind, _ help: String, _ value: Double
  ) -> MetricFamily {
    var family = MetricFamily("kubeproxy_\(name)", kind, help)
    family.add(value, ["ip_family": ipFamily.rawValue])
    return family
  }
}
