import MetricFamilies
import Synchronization

/// The `workqueue_*` metrics of a component's running controllers.
///
/// A queue is reported while its `Controller` runs, so a standby reports none and counters restart
/// with each term of leadership. Queues with the same name are summed.
public final class WorkQueueMetrics: Sendable {
  private struct Queue {
    var name: String
    var statistics: @Sendable () -> WorkQueueStatistics
  }

  @TaskLocal static var current: WorkQueueMetrics?

  private let names: [String: String]
  private let queues: Mutex<[ObjectIdentifier: Queue]> = Mutex([:])

  /// - Parameter names: The `name` label by controller name, where the two differ.
  public init(names: [String: String] = [:]) { self.names = names }

  /// Runs `body` and reports the queue of each `Controller` that runs within it.
  public func collecting(_ body: () async throws -> Void) async rethrows {
    try await Self.$current.withValue(self, operation: body)
  }

  public var families: [MetricFamily] {
    var byName: [String: WorkQueueStatistics] = [:]
    for queue in queues.withLock({ Array($0.values) }) {
      byName[queue.name, default: WorkQueueStatistics()].merge(queue.statistics())
    }
    return WorkQueueStatistics.families(of: byName, now: MonotonicClock.nowNanoseconds)
  }

  func add<Key>(_ queue: WorkQueue<Key>, controller: String) {
    let entry = Queue(name: names[controller] ?? controller) { queue.statistics }
    queues.withLock { $0[ObjectIdentifier(queue)] = entry }
  }

  func remove<Key>(_ queue: WorkQueue<Key>) {
    queues.withLock { $0[ObjectIdentifier(queue)] = nil }
  }
}
