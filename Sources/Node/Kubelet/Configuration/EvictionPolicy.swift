/// The eviction settings other than the hard thresholds, with upstream's defaults.
struct EvictionPolicy: Sendable, Hashable {
  var soft: EvictionThresholds = EvictionThresholds()
  /// The time for which a soft threshold must stay crossed before pods are evicted.
  var softGracePeriods: [EvictionSignal: Duration] = [:]
  /// The cap on a pod's termination grace period in a soft eviction; negative for no cap.
  var maximumPodGraceSeconds: Int64 = 0
  /// The amount by which a signal must exceed a crossed threshold before eviction stops.
  var minimumReclaim: EvictionThresholds = EvictionThresholds()
  /// The time for which a pressure condition outlasts its last shortage.
  var transitionPeriod: Duration = .seconds(300)
}
