import JSONDocument
import KubernetesClient
import KubernetesCore
import MetricFamilies
import Synchronization

/// The `scheduler_*` metrics of a server, across its terms of leadership.
///
/// A standby reports no pending pods, so that a sum over the servers counts each pod once.
public final class SchedulerMetrics: Sendable {
  typealias QueueCounts = @Sendable () -> (active: Int, backoff: Int, unschedulable: Int)

  private struct State {
    var statistics: SchedulerStatistics = SchedulerStatistics()
    /// Pods with scheduling gates, which are not in the scheduling queue.
    var gatedPods: Int = 0
    /// Nil on standby.
    var queue: QueueCounts?
  }

  private let state: Mutex<State> = Mutex(State())

  public init() {}

  public var families: [MetricFamily] {
    let (queue, gated) = state.withLock { ($0.queue, $0.gatedPods) }
    var pending = SchedulerStatistics.PendingPods()
    if let counts = queue?() {
      pending = .init(
        active: counts.active, backoff: counts.backoff, unschedulable: counts.unschedulable,
        gated: gated)
    }
    return state.withLock { $0.statistics.families(pending: pending) }
  }

  func record(_ change: (inout SchedulerStatistics) -> Void) {
    state.withLock { change(&$0.statistics) }
  }

  /// Starts to report the pending pods of a leading scheduler.
  func beginTerm(queue: @escaping QueueCounts) {
    state.withLock { $0.queue = queue }
  }

  /// Call it once the term's informers have stopped.
  func endTerm() {
    state.withLock { state in
      state.queue = nil
      state.gatedPods = 0
      state.statistics.forgetPods()
    }
  }

  func podChanged(_ old: JSONValue?, _ new: JSONValue?) {
    let change = (Self.isGated(new) ? 1 : 0) - (Self.isGated(old) ? 1 : 0)
    if change != 0 { state.withLock { $0.gatedPods += change } }
    if let uid = old?.meta.uid, uid != new?.meta.uid { record { $0.podDeleted(uid) } }
  }

  private static func isGated(_ pod: JSONValue?) -> Bool {
    guard let spec = pod.map({ CoreV1.Pod($0).spec }), !spec.schedulingGates.isEmpty else {
      return false
    }
    return spec.schedulerName.isEmpty || spec.schedulerName == SchedulerState.name
  }
}
