import MetricFamilies
import RecordedLog

/// The readiness and metrics of a recorder, without any name or text from its source. Pure.
struct RecorderStatus: Sendable {
  /// Totals since the start of the process.
  struct Counters: Sendable {
    var writes: Int = 0
    var gaps: Int = 0
  }

  var progress: RecordingProgress = RecordingProgress()
  var counters: Counters = Counters()
  /// The values of `RecordedCluster.withheld`.
  var errors: [String] = []
  /// By status code.
  var auditRejections: [UInt: Int] = [:]
  /// In Unix milliseconds.
  var now: UInt64

  var isConnected: Bool {
    progress.interruption == nil && now <= progress.seenThrough + Recording.stallMilliseconds
  }

  var families: [MetricFamily] {
    var unrecorded = MetricFamily(
      "taffrail_recorder_unrecorded_resources", .gauge, "Resources that are not recorded.")
    let reasons = errors.map {
      ["": "forbidden", RecordedCluster.excluded: "excluded"][$0] ?? "failed"
    }
    for reason in ["excluded", "failed", "forbidden"] {
      unrecorded.add(reasons.count { $0 == reason }, ["reason": reason])
    }
    var rejections = MetricFamily(
      "taffrail_recorder_audit_rejections_total", .counter, "Rejected audit webhook requests.")
    for code: UInt in [400, 401, 413, 429] {
      rejections.add(auditRejections[code] ?? 0, ["code": String(code)])
    }
    return [
      MetricFamily(
        "taffrail_recorder_connected", .gauge, "Whether the recorder follows its cluster.",
        value: isConnected ? 1 : 0),
      MetricFamily(
        "taffrail_recorder_last_contact_timestamp_seconds", .gauge,
        "Last confirmed contact with the cluster, in Unix seconds.",
        value: progress.seenThrough / 1_000),
      MetricFamily(
        "taffrail_recorder_writes_total", .counter, "Recorded writes.", value: counters.writes),
      MetricFamily(
        "taffrail_recorder_gaps_total", .counter, "Gaps that have ended.", value: counters.gaps),
      unrecorded, rejections,
    ]
  }
}
