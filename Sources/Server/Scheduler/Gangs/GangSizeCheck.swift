import JSONDocument
import KubernetesClient
import KubernetesCore

/// A client that can ask the store whether an atomic binding is within its limits.
public protocol BindingSizeClient: KubernetesClient {
  /// Changes nothing.
  ///
  /// - Throws: 413 if the store would reject one transaction that binds these pods.
  func checkBindingSize(ofPods names: [String], namespace: String) async throws
}

/// The question whether a gang fits in one transaction, which precedes its preemption.
struct GangSizeCheck: Sendable {
  /// The names of the pods that would be bound.
  var pods: [String]
  /// The UIDs of all pending members.
  var members: Set<String>

  func covers(_ placements: [GangTrial.Placement]) -> Bool {
    placements.count <= pods.count && placements.allSatisfy { members.contains($0.pod.uid) }
  }
}

extension SchedulerState {
  /// Parks the members of a gang that needs preemption until its size is checked.
  mutating func checkSize(_ trial: GangTrial, _ placements: [GangTrial.Placement], now: Int64)
    -> Step
  {
    restoreNominations(of: trial)
    for member in trial.members {
      groups[trial.group]?.parked.insert(member.uid)
      queue.park(member.uid, now: now)
    }
    groups[trial.group]?.isCheckingSize = true
    let check = GangSizeCheck(
      pods: placements.map(\.pod.key.name), members: Set(trial.members.map(\.uid)))
    let cause = trial.members.map { queue.cause(of: $0.uid) }.max() ?? 0
    return .gang(GangBinding(group: trial.group, cause: cause, attempts: [], sizeCheck: check))
  }

  /// Queues the gang for its next trial, and returns the reports for its pods if the check failed.
  mutating func sizeChecked(_ gang: GangBinding, error: APIStatus?, now: Int64) -> [Attempt] {
    guard let check = gang.sizeCheck else { return [] }
    update(gang.group, revision: 0) { group in
      group.isCheckingSize = false
      group.passedSizeCheck = error == nil ? check : nil
    }
    guard let error,
      let message = recordFailure(of: gang, count: check.pods.count, error, now: now)
    else { return [] }
    return check.members.sorted().compactMap { queue[$0] }.map { pod in
      var attempt = Attempt(pod: pod, cause: gang.cause, decision: .failed(message))
      attempt.losesNomination = cluster.withdraw(pod.uid) != nil
      if attempt.losesNomination { queue.clusterChanged() }
      return attempt
    }.filter(\.hasNews)
  }
}
