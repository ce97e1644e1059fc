import JSONDocument
import KubernetesClient
import KubernetesCore

/// One PodGroup and its pods. Terminating, failed and gated pods are not members.
struct PodGroupState: Sendable {
  enum Membership {
    /// In the scheduling queue.
    case pending
    /// Assumed on a node; its binding has not been observed.
    case binding
    case bound
    case succeeded
  }

  /// The reason why a group that was tried is not scheduled.
  enum Failure: Equatable {
    /// It has fewer members than `minCount`.
    case incomplete
    case unschedulable(String)
    case error(String)
  }

  /// Nil while pods name a group that does not exist.
  private(set) var object: SchedulingV1alpha2.PodGroup?
  private(set) var pending: Set<String> = []
  private(set) var binding: Set<String> = []
  private var bound: Set<String> = []
  private var succeeded: SucceededMembers = SucceededMembers()
  /// Pending members that wait for the group to be complete, or for its bindings in flight.
  var parked: Set<String> = []
  var failure: Failure?
  /// The number of consecutive failed gang bindings.
  var failedBindings: Int = 0
  /// Whether a `GangSizeCheck` is in flight.
  var isCheckingSize: Bool = false
  /// The last check that the store passed.
  var passedSizeCheck: GangSizeCheck?
  /// No gang trial starts before this time.
  var retryAt: Int64 = .min
  /// The revision at which `minCount` members were first seen bound.
  private var scheduledAt: UInt64?

  var minCount: Int { object?.minCount ?? .max }
  var memberCount: Int { pending.count + binding.count + bound.count + succeeded.count }
  var isComplete: Bool { memberCount >= minCount }
  var isUnused: Bool { object == nil && succeeded.isEmpty }
  /// The number of pods that must be bound together. Up to 1, members are scheduled individually.
  var missingCount: Int { minRunningCount - bound.count }
  /// The number of pods that must run at the same time.
  var minRunningCount: Int { minCount - succeeded.count }
  /// Whether the members must wait for the result of a request before the next trial.
  var awaitsResponse: Bool { !binding.isEmpty || isCheckingSize }

  mutating func setObject(_ new: JSONValue?, revision: UInt64) {
    if new?.meta.uid != object?.metadata.uid {
      (failure, failedBindings, retryAt, scheduledAt) = (nil, 0, .min, nil)
    }
    object = new.map { SchedulingV1alpha2.PodGroup($0) }
    succeeded.setMinCount(minCount)
    noteScheduled(revision: revision)
  }

  /// - Parameter membership: nil for a pod that is no member any more.
  mutating func set(_ pod: JSONValue, _ membership: Membership?, revision: UInt64) {
    let uid = pod.meta.uid
    succeeded.remove(uid)
    if let membership {
      succeeded.insert(
        uid, controller: pod.meta.controller?.uid ?? "", hasSucceeded: membership == .succeeded)
    }
    pending.remove(uid)
    binding.remove(uid)
    bound.remove(uid)
    if membership != .pending { parked.remove(uid) }
    switch membership {
    case .pending: pending.insert(uid)
    case .binding: binding.insert(uid)
    case .bound: bound.insert(uid)
    case .succeeded, nil: break
    }
    noteScheduled(revision: revision)
  }

  private mutating func noteScheduled(revision: UInt64) {
    guard missingCount <= 0 else { return }
    scheduledAt = scheduledAt ?? revision
    (failure, failedBindings) = (nil, 0)
  }

  /// Returns the PodGroup with its current `PodGroupScheduled` condition, and the revision that
  /// caused it; nil if the stored condition is right. A true condition never changes again.
  func statusUpdate(now: Timestamp) -> (object: JSONValue, cause: UInt64?)? {
    let type = SchedulingV1alpha2.PodGroup.scheduledCondition
    guard var group = object, !Conditions.isTrue(type, in: group.status.json),
      let (reason, message) = condition
    else { return nil }
    let old = group.status.conditions.map(\.json)
    var conditions = old
    Conditions.set(
      [
        "type": .string(type), "status": scheduledAt == nil ? "False" : "True",
        "observedGeneration": .int(group.metadata.generation), "reason": .string(reason),
        "message": .string(String(message.prefix(4_096))),
      ], in: &conditions, now: now.rfc3339())
    guard conditions != old else { return nil }
    group.status.conditions = conditions.map { MetaV1.Condition($0) }
    return (group.json, scheduledAt)
  }

  private var condition: (reason: String, message: String)? {
    if scheduledAt != nil { return ("Scheduled", "the required pods are bound") }
    switch failure {
    case .incomplete where !isComplete:
      return ("Unschedulable", "waiting for pods: \(memberCount) of \(minCount) can be scheduled")
    case .unschedulable(let message): return ("Unschedulable", message)
    case .error(let message): return ("SchedulerError", message)
    case .incomplete, nil: return nil
    }
  }
}
