import JSONDocument
import KubernetesClient
import KubernetesCore

extension DeploymentPlanner {
  /// - Parameter revision: that of `new`, where its ReplicaSet is kept up to date.
  func statusActions(with new: ReplicaSetFacts?, revision: Int64? = nil) -> [DeploymentAction] {
    statusActions(
      status(with: new, begins: revision.map(isNew) ?? false), revision: revision)
  }

  func statusActions(_ status: JSONValue, revision: Int64?) -> [DeploymentAction] {
    let revision = revision.flatMap { isNew($0) ? $0 : nil }
    if revision == nil, status == object["status"] ?? [:] { return [] }
    return [.updateStatus(status, revision: revision)]
  }

  /// Whether the Deployment does not say yet that it is at this revision.
  private func isNew(_ revision: Int64) -> Bool {
    object.meta.annotation(DeploymentKeys.revision) != String(revision)
  }

  /// The present status with another word on the progress, where that is watched.
  ///
  /// - Parameter isNew: the time of the update runs anew.
  func status(progress value: String, _ reason: String, _ message: String, isNew: Bool = false)
    -> JSONValue
  {
    var status = object["status"] ?? [:]
    guard deployment.progressDeadlineSeconds != nil else { return status }
    var conditions = status["conditions"]?.arrayValue ?? []
    update(&conditions, progress(value, reason, message), always: isNew)
    status["conditions"] = .array(conditions)
    return status
  }

  private func progress(_ value: String, _ reason: String, _ message: String) -> JSONValue {
    [
      "type": "Progressing", "status": .string(value), "reason": .string(reason),
      "message": .string(message),
    ]
  }

  /// The status as observed: counts and conditions.
  ///
  /// - Parameter begins: an update to `new` begins, so that nothing which the last one came to holds.
  func status(with new: ReplicaSetFacts?, begins: Bool = false) -> JSONValue {
    let old = object["status"] ?? [:]
    var status = old
    func set(_ key: String, _ count: Int) { status[key] = count == 0 ? nil : .int(Int64(count)) }
    let available = replicaSets.reduce(0) { $0 + $1.available }
    status["observedGeneration"] = .int(object.meta.generation)
    set("replicas", replicaSets.reduce(0) { $0 + $1.actual })
    set("updatedReplicas", new?.actual ?? 0)
    set("readyReplicas", replicaSets.reduce(0) { $0 + $1.ready })
    set("availableReplicas", available)
    set("unavailableReplicas", max(0, replicaSets.reduce(0) { $0 + $1.replicas } - available))
    status["terminatingReplicas"] = JSONValue(replicaSets.reduce(0) { $0 + $1.terminating })
    var conditions = old["conditions"]?.arrayValue ?? []
    let isAvailable = available >= deployment.replicas - deployment.maxUnavailable
    update(
      &conditions,
      [
        "type": "Available", "status": isAvailable ? "True" : "False",
        "reason": isAvailable ? "MinimumReplicasAvailable" : "MinimumReplicasUnavailable",
        "message": isAvailable
          ? "Deployment has minimum availability."
          : "Deployment does not have minimum availability.",
      ])
    setProgress(in: &conditions, status: status, old: old, new: new, begins: begins)
    let failure = ([new].compactMap { $0 } + replicaSets).lazy.compactMap {
      Conditions.find("ReplicaFailure", in: $0.object["status"])
    }.first
    if var failure {
      failure["lastUpdateTime"] = failure["lastTransitionTime"]
      replace(&conditions, with: failure)
    } else {
      conditions.removeAll { $0["type"] == "ReplicaFailure" }
    }
    status["conditions"] = .array(conditions)
    return status
  }

  /// Like `Conditions.set`, with the time of the last update beside that of the transition.
  private func update(
    _ conditions: inout [JSONValue], _ condition: JSONValue, always: Bool = false
  ) {
    let time = now.rfc3339()
    var updated = condition
    updated["lastUpdateTime"] = .string(time)
    let old = conditions.first { $0["type"] == condition["type"] }
    updated["lastTransitionTime"] =
      old?["status"] == condition["status"] ? old?["lastTransitionTime"] : .string(time)
    replace(&conditions, with: updated, always: always)
  }

  /// What changed last stands last.
  private func replace(
    _ conditions: inout [JSONValue], with condition: JSONValue, always: Bool = false
  ) {
    let old = conditions.first { $0["type"] == condition["type"] }
    let isSame = old?["status"] == condition["status"] && old?["reason"] == condition["reason"]
    if isSame && !always { return }
    conditions.removeAll { $0["type"] == condition["type"] }
    conditions.append(condition)
  }

  func isComplete(_ status: JSONValue) -> Bool {
    let wanted = Int64(deployment.replicas)
    return (status["updatedReplicas"]?.intValue ?? 0) == wanted
      && (status["replicas"]?.intValue ?? 0) == wanted
      && (status["availableReplicas"]?.intValue ?? 0) == wanted
      && (status["observedGeneration"]?.intValue ?? 0) >= object.meta.generation
  }

  private func setProgress(
    in conditions: inout [JSONValue], status: JSONValue, old: JSONValue, new: ReplicaSetFacts?,
    begins: Bool
  ) {
    guard let deadline = deployment.progressDeadlineSeconds else {
      conditions.removeAll { $0["type"] == "Progressing" }
      return
    }
    let current = conditions.first { $0["type"] == "Progressing" }
    let reason = current?["reason"]?.stringValue ?? ""
    if deployment.isPaused {
      // Time does not run against an update that is paused.
      if reason != "DeploymentPaused" && reason != "ProgressDeadlineExceeded" {
        update(&conditions, progress("Unknown", "DeploymentPaused", "Deployment is paused"))
      }
      return
    }
    if reason == "DeploymentPaused" {
      update(&conditions, progress("Unknown", "DeploymentResumed", "Deployment is resumed"))
      return
    }
    let subject = new.map { "ReplicaSet \"\($0.name)\"" } ?? "Deployment \"\(object.meta.name)\""
    // Once through, an update stays through until the next one: pods that come and go later are
    // not its doing.
    let isThrough = status["replicas"] == status["updatedReplicas"] && new != nil
    if reason == "NewReplicaSetAvailable", isThrough { return }
    if isComplete(status) {
      update(
        &conditions,
        progress("True", "NewReplicaSetAvailable", "\(subject) has successfully progressed."))
    } else if begins || current == nil, let new {
      update(
        &conditions,
        progress("True", "FoundNewReplicaSet", "Found new replica set \"\(new.name)\""),
        always: true)
    } else if hasProgressed(status, since: old) || current == nil
      || (reason == "NewReplicaSetAvailable" && !isThrough)
    {
      update(
        &conditions, progress("True", "ReplicaSetUpdated", "\(subject) is progressing."),
        always: true)
    } else if reason != "ProgressDeadlineExceeded", let end = progressDeadline(current, deadline),
      end.time < now
    {
      update(
        &conditions,
        progress("False", "ProgressDeadlineExceeded", "\(subject) has timed out progressing."))
    }
  }

  private func hasProgressed(_ status: JSONValue, since old: JSONValue) -> Bool {
    func count(_ status: JSONValue, _ key: String) -> Int64 { status[key]?.intValue ?? 0 }
    let updated = count(status, "updatedReplicas")
    let oldUpdated = count(old, "updatedReplicas")
    return updated > oldUpdated
      || count(status, "replicas") - updated < count(old, "replicas") - oldUpdated
      || count(status, "readyReplicas") > count(old, "readyReplicas")
      || count(status, "availableReplicas") > count(old, "availableReplicas")
  }

  /// Returns the time after which the update counts as stuck.
  private func progressDeadline(_ condition: JSONValue?, _ seconds: Int64) -> Deadline? {
    condition?["lastUpdateTime"]?.stringValue.flatMap { Timestamp(parsing: $0) }
      .map { Deadline(seconds: seconds, after: $0) }
  }

  /// When to look again though nothing happens: at the progress deadline.
  var recheckMilliseconds: Int64? {
    guard let deadline = deployment.progressDeadlineSeconds, !deployment.isPaused else {
      return nil
    }
    let condition = Conditions.find("Progressing", in: object["status"])
    let reason = condition?["reason"]?.stringValue
    if reason == "NewReplicaSetAvailable" || reason == "ProgressDeadlineExceeded" { return nil }
    return progressDeadline(condition, deadline)
      .map { ($0.remainingMilliseconds(at: now) ?? 0) + 1_000 }
  }
}
