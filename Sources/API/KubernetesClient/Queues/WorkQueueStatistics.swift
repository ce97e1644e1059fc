import MetricFamilies

/// The measurements behind client-go's `workqueue_*` metrics. Pure: times are passed in, in
/// nanoseconds.
struct WorkQueueStatistics: Sendable {
  private static let bounds: [Double] = LatencyHistogram.exponentialBounds(
    from: 1e-8, factor: 10, count: 10)

  /// Keys that wait for a worker, including those that were added again during their reconcile.
  var depth: Int = 0
  /// Additions of a key that was not waiting yet.
  private(set) var adds: Int = 0
  /// Delayed additions.
  var retries: Int = 0
  private(set) var queueDuration: LatencyHistogram = LatencyHistogram(bounds: bounds)
  private(set) var workDuration: LatencyHistogram = LatencyHistogram(bounds: bounds)
  /// The start of each reconcile in flight; at most one per worker.
  private(set) var starts: [Int64] = []

  mutating func added() {
    adds += 1
    depth += 1
  }

  mutating func started(queuedAt: Int64, now: Int64) {
    depth -= 1
    queueDuration.record(nanoseconds: UInt64(clamping: now &- queuedAt))
    starts.append(now)
  }

  mutating func finished(startedAt: Int64, now: Int64) {
    workDuration.record(nanoseconds: UInt64(clamping: now &- startedAt))
    if let index = starts.firstIndex(of: startedAt) { starts.remove(at: index) }
  }

  mutating func merge(_ other: WorkQueueStatistics) {
    depth += other.depth
    adds += other.adds
    retries += other.retries
    queueDuration.merge(other.queueDuration)
    workDuration.merge(other.workDuration)
    starts += other.starts
  }

  /// - Parameter queues: The statistics by the value of the `name` label.
  static func families(of queues: [String: WorkQueueStatistics], now: Int64) -> [MetricFamily] {
    var depth = MetricFamily("workqueue_depth", .gauge, "Keys that wait for a worker.")
    var adds = MetricFamily("workqueue_adds_total", .counter, "Keys added to the queue.")
    var retries = MetricFamily("workqueue_retries_total", .counter, "Keys added with a delay.")
    var waiting = MetricFamily(
      "workqueue_queue_duration_seconds", .histogram, "Time that a key waited for a worker.")
    var working = MetricFamily(
      "workqueue_work_duration_seconds", .histogram, "Time to reconcile a key.")
    var unfinished = MetricFamily(
      "workqueue_unfinished_work_seconds", .gauge, "Total age of the reconciles in flight.")
    var longest = MetricFamily(
      "workqueue_longest_running_processor_seconds", .gauge,
      "Age of the oldest reconcile in flight.")
    for (name, queue) in queues.sorted(by: { $0.key < $1.key }) {
      let labels: KeyValuePairs<String, String> = ["name": name]
      let ages = queue.starts.map { Double(max(0, now &- $0)) / 1e9 }
      depth.add(queue.depth, labels)
      adds.add(queue.adds, labels)
      retries.add(queue.retries, labels)
      waiting.add(queue.queueDuration, labels)
      working.add(queue.workDuration, labels)
      unfinished.add(ages.reduce(0, +), labels)
      longest.add(ages.max() ?? 0, labels)
    }
    return [depth, adds, retries, waiting, working, unfinished, longest]
  }
}
