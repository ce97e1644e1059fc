import JSONDocument
import KubernetesCore

// The deletions with which the workload controllers follow a created or updated object.
extension Cascade {
  private static let replicaSets: String = "replicasets.apps"
  private static let revisions: String = "controllerrevisions.apps"
  private static let scalableKinds: [String: String] = [
    "Deployment": "deployments.apps", "ReplicaSet": replicaSets, "StatefulSet": "statefulsets.apps",
    "ReplicationController": "replicationcontrollers",
  ]
  static let workloads: [String] =
    Array(scalableKinds.values) + [
      "daemonsets.apps", "jobs.batch", "cronjobs.batch", "horizontalpodautoscalers.autoscaling",
    ]

  mutating func reconcileWorkload(_ reference: ObjectReference) {
    let (old, new) = (before.present[reference] ?? .null, self[reference])
    if reference.resource == "pods" { return reconcileAdopters(of: reference) }
    guard old["spec"] != new["spec"] else { return }
    switch reference.resource {
    case "deployments.apps": rollOutDeployment(reference)
    case "statefulsets.apps":
      let spec = AppsV1.StatefulSet(new).spec
      // The pods that are scaled away come first, because they are not replaced.
      scale(reference, to: spec.replicas)
      let first = (spec.ordinals.start ?? 0) + (spec.updateStrategy.rollingUpdate.partition ?? 0)
      let pods = members(of: reference).filter { ordinal(of: $0, in: reference) ?? -1 >= first }
      rollOut(reference, spec.template, to: spec.updateStrategy.type == "OnDelete" ? [] : pods)
      return trimRevisions(of: reference, spec.template, limit: spec.revisionHistoryLimit)
    case "daemonsets.apps": rollOutDaemonSet(reference, from: AppsV1.DaemonSet(old).spec)
    case "jobs.batch": stopJob(reference, from: BatchV1.Job(old).spec)
    case "cronjobs.batch": trimJobs(of: reference)
    case "horizontalpodautoscalers.autoscaling":
      let spec = AutoscalingV2.HorizontalPodAutoscaler(new).spec
      guard let resource = Self.scalableKinds[spec.scaleTargetRef.kind] else { return }
      scale(
        reference.sibling(resource, spec.scaleTargetRef.name), to: spec.minReplicas, by: reference)
    default: break
    }
    // The kinds with a replica count all have it at the path of a ReplicaSet's.
    if Self.scalableKinds.values.contains(reference.resource) {
      scale(reference, to: AppsV1.ReplicaSet(new).spec.replicas)
    }
  }

  /// Whether the plan changes the spec of an existing workload or autoscaler.
  func mayDeletePods(_ reference: ObjectReference) -> Bool {
    Self.workloads.contains(reference.resource)
      && before.present[reference].map { $0["spec"] != self[reference]["spec"] } == true
  }

  // MARK: Members

  /// The pods that a workload controls or will adopt; for a Deployment, those of its ReplicaSets.
  private func members(of owner: ObjectReference) -> [ObjectReference] {
    guard owner.resource == "deployments.apps" else { return claimed("pods", by: owner) }
    return claimed(Self.replicaSets, by: owner).flatMap { claimed("pods", by: $0) }
  }

  private func claimed(_ resource: String, by owner: ObjectReference) -> [ObjectReference] {
    let selector = selector(of: owner)
    return (controlled(resource, by: owner) + uncontrolled(resource, in: owner.namespace)).filter {
      selector.matches(self[$0].meta.labelObject) && !self[$0].meta.isBeingDeleted
    }
  }

  private func selector(of owner: ObjectReference) -> LabelSelector {
    guard objects[owner] != nil else { return .nothing }
    return owner.resource == "replicationcontrollers"
      ? LabelSelector(labels: CoreV1.ReplicationController(self[owner]).spec.selector.object)
      : LabelSelector(object: AppsV1.ReplicaSet(self[owner]).spec.selector.json)
  }

  /// A pod that gets the labels of a replica makes one replica surplus.
  private mutating func reconcileAdopters(of pod: ObjectReference) {
    guard before.present[pod]?.meta.labelObject != self[pod].meta.labelObject else { return }
    for owner in all(Self.replicaSets) + all("replicationcontrollers")
    where owner.namespace == pod.namespace
      && selector(of: owner).matches(self[pod].meta.labelObject)
    {
      scale(owner, to: AppsV1.ReplicaSet(self[owner]).spec.replicas)
    }
  }

  // MARK: Scaling

  /// - Parameter autoscaler: The autoscaler that may scale the workload this far down.
  private mutating func scale(
    _ workload: ObjectReference, to replicas: Int64?, by autoscaler: ObjectReference? = nil
  ) {
    let replicas = replicas ?? 1
    let cause =
      autoscaler.map { "\($0) can scale \(workload) to \(replicas)" }
      ?? "\(workload) scales down to \(replicas)"
    guard workload.resource == "statefulsets.apps" else {
      let pods = members(of: workload).filter { CoreV1.Pod(self[$0]).isActive }
      guard pods.count > replicas else { return }
      return delete(pods, because: cause, isUncertain: replicas > 0 || autoscaler != nil)
    }
    let spec = AppsV1.StatefulSet(self[workload]).spec
    let start = spec.ordinals.start ?? 0
    // A terminating pod still gets its claims attached.
    let terminating = controlled("pods", by: workload).filter { self[$0].meta.isBeingDeleted }
    let surplus = (members(of: workload) + terminating).filter { pod in
      ordinal(of: pod, in: workload).map { $0 < start || $0 - start >= replicas } ?? false
    }
    let claims = surplus.flatMap { pod in
      spec.volumeClaimTemplates.map {
        pod.sibling("persistentvolumeclaims", "\($0.metadata.name)-\(pod.name ?? "")")
      }
    }.filter { claim in
      objects[claim] != nil
        && ["StatefulSet", "Pod"].contains(self[claim].meta.controller?.kind ?? "Pod")
    }
    delete(surplus, because: cause, isUncertain: autoscaler != nil)
    guard spec.persistentVolumeClaimRetentionPolicy.whenScaled == "Delete" else { return }
    let survivors = claims.filter(before.existedAtTarget)
    guard autoscaler == nil, !survivors.isEmpty else {
      return delete(
        claims.filter { kept[$0] == nil }, because: "\(cause) with whenScaled: Delete",
        isUncertain: autoscaler != nil)
    }
    retainingSets[workload] = surplus
    for claim in survivors { kept[claim] = "\(cause) with whenScaled: Retain" }
  }

  private func ordinal(of pod: ObjectReference, in set: ObjectReference) -> Int64? {
    let (name, prefix) = (pod.name ?? "", "\(set.name ?? "")-")
    return name.hasPrefix(prefix) ? UInt32(name.dropFirst(prefix.count)).map(Int64.init) : nil
  }

  // MARK: Rollouts

  private mutating func rollOutDeployment(_ reference: ObjectReference) {
    let spec = AppsV1.Deployment(self[reference]).spec
    guard spec.paused != true else { return }
    let outdated = claimed(Self.replicaSets, by: reference).filter {
      var template = AppsV1.ReplicaSet(self[$0]).spec.template.json
      template.set(nil, at: "metadata", "labels", "pod-template-hash")
      return template != spec.template.json
    }
    delete(
      outdated.flatMap { claimed("pods", by: $0) },
      because: "the rollout of \(reference) replaces it",
      isUncertain: false)
    trim(outdated, of: reference, to: spec.revisionHistoryLimit ?? 10)
  }

  private mutating func rollOutDaemonSet(
    _ reference: ObjectReference, from old: AppsV1.DaemonSetSpec
  ) {
    let spec = AppsV1.DaemonSet(self[reference]).spec
    if spec.updateStrategy.type != "OnDelete" {
      rollOut(reference, spec.template, to: members(of: reference))
    }
    let (was, now) = (old.template.spec, spec.template.spec)
    if was.nodeSelector.object != now.nodeSelector.object || was.affinity != now.affinity
      || was.tolerations != now.tolerations || was.nodeName != now.nodeName
    {
      delete(
        members(of: reference), because: "\(reference) selects other nodes", isUncertain: true)
    }
    trimRevisions(of: reference, spec.template, limit: spec.revisionHistoryLimit)
  }

  /// Replaces the `pods` that were not made from `template`.
  private mutating func rollOut(
    _ owner: ObjectReference, _ template: CoreV1.PodTemplateSpec, to pods: [ObjectReference]
  ) {
    let revisions = claimed(Self.revisions, by: owner)
    // Without permission to list the revisions, only a changed template shows a rollout.
    let previous = before.present[owner].map { AppsV1.DaemonSet($0).spec.template }
    if revisions.isEmpty, previous == template { return }
    let current = revisions.filter { holds($0, template) }.compactMap(\.name)
    let outdated = pods.filter { pod in
      let hash = self[pod].meta.label("controller-revision-hash") ?? ""
      return !current.contains { $0 == hash || $0.hasSuffix("-\(hash)") }
    }
    delete(outdated, because: "the rollout of \(owner) replaces it", isUncertain: false)
  }

  private func holds(_ revision: ObjectReference, _ template: CoreV1.PodTemplateSpec) -> Bool {
    var stored = AppsV1.DaemonSet(AppsV1.ControllerRevision(self[revision]).data ?? .null).spec
      .template.json
    stored["$patch"] = nil
    return stored == template.json
  }

  private mutating func trimRevisions(
    of owner: ObjectReference, _ template: CoreV1.PodTemplateSpec, limit: Int64?
  ) {
    let old = claimed(Self.revisions, by: owner).filter { !holds($0, template) }
    trim(old, of: owner, to: limit ?? 10, isUncertain: true)
  }

  /// Deletes the oldest of `history` beyond `limit`.
  private mutating func trim(
    _ history: [ObjectReference], of owner: ObjectReference, to limit: Int64,
    isUncertain: Bool = false
  ) {
    let sorted = history.sorted { self[$0].meta.creationText < self[$1].meta.creationText }
    delete(
      sorted.dropLast(Int(clamping: max(0, limit))),
      because: "it exceeds the history limit of \(owner)", isUncertain: isUncertain)
  }

  // MARK: Jobs

  private mutating func stopJob(_ reference: ObjectReference, from old: BatchV1.JobSpec) {
    let spec = BatchV1.Job(self[reference]).spec
    guard before.present[reference] != nil else { return }
    if outcome(ofJob: reference) != nil {
      guard spec.ttlSecondsAfterFinished ?? .max < old.ttlSecondsAfterFinished ?? .max else {
        return
      }
      return delete([reference], because: "its ttlSecondsAfterFinished shrinks", isUncertain: false)
    }
    let active = controlled("pods", by: reference).filter { CoreV1.Pod(self[$0]).isActive }
    if spec.suspend == true {
      delete(active, because: "\(reference) is suspended", isUncertain: false)
    } else if active.count > spec.parallelism ?? 1
      || spec.completions ?? .max < old.completions ?? .max
      || spec.activeDeadlineSeconds ?? .max < old.activeDeadlineSeconds ?? .max
      || spec.backoffLimit ?? .max < old.backoffLimit ?? .max
    {
      delete(active, because: "\(reference) gets a lower limit", isUncertain: true)
    }
  }

  private mutating func trimJobs(of reference: ObjectReference) {
    let spec = BatchV1.CronJob(self[reference]).spec
    let jobs = controlled("jobs.batch", by: reference)
    let limits = [
      ("Complete", spec.successfulJobsHistoryLimit ?? 3),
      ("Failed", spec.failedJobsHistoryLimit ?? 1),
    ]
    for (result, limit) in limits {
      trim(jobs.filter { outcome(ofJob: $0) == result }, of: reference, to: limit)
    }
  }

  private func outcome(ofJob job: ObjectReference) -> String? {
    BatchV1.Job(self[job]).status.conditions.first {
      ["Complete", "Failed"].contains($0.type) && $0.status == "True"
    }?.type
  }
}
