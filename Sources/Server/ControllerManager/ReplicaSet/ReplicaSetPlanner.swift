import JSONDocument
import KubernetesClient
import KubernetesCore

/// Decides how many pods a ReplicaSet or ReplicationController makes, which it deletes, and what its
/// status says. Pure.
struct ReplicaSetPlanner {
  /// At most so many pods are made or deleted in one go; upstream's BurstReplicas.
  static let burst = 500

  var kind = PodOwnerKind.replicaSet
  var replicaSet: JSONValue
  /// All pods whose controller it is.
  var owned: [JSONValue]
  /// Pods of the namespace without a controller.
  var orphans: [JSONValue]
  var now: Timestamp
  /// How many pods of the same owner's owner run on a node, to rank deletions.
  var siblingsOnNode: [String: Int] = [:]

  var desiredReplicas: Int {
    Int(clamping: max(0, replicaSet.at("spec", "replicas")?.intValue ?? 1))
  }

  var minReadySeconds: Int64 { replicaSet.at("spec", "minReadySeconds")?.intValue ?? 0 }

  /// Which pods become its own and which it lets go.
  func claims() -> PodClaims {
    PodClaims(
      owner: replicaSet, selector: kind.selector(of: replicaSet), owned: owned, orphans: orphans)
  }

  enum Scaling: Equatable {
    case none
    case create(Int)
    /// In the order of deletion.
    case delete([JSONValue])
  }

  func scaling(active: [JSONValue]) -> Scaling {
    if replicaSet.meta.isBeingDeleted { return .none }
    let difference = desiredReplicas - active.count
    if difference > 0 { return .create(min(difference, Self.burst)) }
    if difference < 0 {
      let ranked = DeletionRank.sorted(active, siblingsOnNode: siblingsOnNode)
      return .delete(Array(ranked.prefix(min(-difference, Self.burst))))
    }
    return .none
  }

  /// The new status, or nil where it says so already. `failure`: why pods could not be made or
  /// deleted.
  func status(active: [JSONValue], failure: (reason: String, message: String)?) -> JSONValue? {
    let old = replicaSet["status"] ?? [:]
    let templateLabels = replicaSet.at("spec", "template", "metadata", "labels")?.stringMembers ?? [:]
    let minReadySeconds = minReadySeconds
    var labeled = 0
    var ready = 0
    var available = 0
    for pod in active {
      let facts = CoreV1.Pod(pod)
      let labels = pod.meta.labelObject ?? [:]
      if templateLabels.allSatisfy({ labels[$0.key]?.stringValue == $0.value }) { labeled += 1 }
      if facts.isReady {
        ready += 1
        if minReadySeconds == 0 || facts.isAvailable(minReadySeconds: minReadySeconds, now: now) {
          available += 1
        }
      }
    }
    var status = old
    status["replicas"] = JSONValue(active.count)
    for (key, count) in [
      ("fullyLabeledReplicas", labeled), ("readyReplicas", ready),
      ("availableReplicas", available),
    ] {
      // Zeros are left out, except where the server's defaults put one.
      if count > 0 || old[key] == 0 {
        status[key] = .int(Int64(count))
      } else {
        status[key] = nil
      }
    }
    if kind == .replicaSet {
      // Others have no place for it. Here a zero says that they are counted.
      status["terminatingReplicas"] = JSONValue(
        owned.count { $0.meta.isBeingDeleted && !CoreV1.Pod($0).isTerminal })
    }
    status["observedGeneration"] = .int(replicaSet.meta.generation)
    status["conditions"] = conditions(old: old, failure: failure)
    if status == old { return nil }
    return status
  }

  private func conditions(old: JSONValue, failure: (reason: String, message: String)?)
    -> JSONValue?
  {
    var conditions = old["conditions"]?.arrayValue ?? []
    if let failure {
      // It stays as it is until pods can be made again: each try names another pod, and a status that
      // changes with every try would be the reason for the next.
      if conditions.contains(where: { $0["type"] == "ReplicaFailure" }) { return old["conditions"] }
      Conditions.set(
        [
          "type": "ReplicaFailure", "status": "True", "reason": .string(failure.reason),
          "message": .string(failure.message),
        ], in: &conditions, now: now.rfc3339())
    } else {
      conditions.removeAll { $0["type"] == "ReplicaFailure" }
    }
    return conditions.isEmpty ? nil : .array(conditions)
  }

  /// When the next pod becomes available by mere waiting; nil: none does.
  func nextAvailability(active: [JSONValue]) -> Int64? {
    Deadline.millisecondsUntilAvailable(active, minReadySeconds: minReadySeconds, now: now)
  }
}
