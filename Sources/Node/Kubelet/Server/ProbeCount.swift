import MetricFamilies

/// How often a container was asked whether it is well, with one outcome.
struct ProbeCount: Sendable, Hashable {
  var namespace: String
  var pod: String
  var podUID: String
  var container: String
  /// `Liveness`, `Readiness` or `Startup`.
  var kind: String
  /// `successful`, `failed` or `unknown`.
  var result: String
  var count: Int

  /// `/metrics/probes`
  static func metrics(_ counts: [ProbeCount]) -> String {
    let sorted = counts.sorted {
      ($0.namespace, $0.pod, $0.container, $0.kind, $0.result)
        < ($1.namespace, $1.pod, $1.container, $1.kind, $1.result)
    }
    let probes = MetricFamily(
      "prober_probe_total", .counter, "Container probes by result.",
      sorted.map {
        MetricFamily.Sample(
          [
            ("container", $0.container), ("namespace", $0.namespace), ("pod", $0.pod),
            ("pod_uid", $0.podUID), ("probe_type", $0.kind), ("result", $0.result),
          ], Double($0.count))
      })
    return MetricFamily.text([probes, ProcessUsage.read().startTime])
  }
}
