import JSONDocument
import KubernetesCore

/// The state of one workload's pods, as far as a rollout depends on it. Pods on lost nodes count
/// neither as ready nor as wanted.
package struct WorkloadProgress: Sendable, Equatable {
  /// The end of a container that had run for some seconds.
  package struct Crash: Sendable, Hashable {
    /// The UID.
    package var pod: String
    package var seconds: Int64
  }

  package var subject: Subject
  package var template: JSONValue = .null
  package var desired: Int64 = 1
  package var ready: Int64 = 0
  /// Whether all its pods are current and ready, or a Job has ended.
  package var isComplete: Bool = false
  /// The message of a Job or pod that has failed.
  package var failure: String?
  /// The Jobs of a CronJob that have a pod which cannot start or keeps crashing.
  package var stuckRuns: Set<Subject> = []
  /// By UID.
  package var readyPods: Set<String> = []
  /// Those of the last ten minutes.
  package var crashes: Set<Crash> = []
  /// Whether a pod crashes or cannot start.
  package var hasFailingPod: Bool = false
  /// Whether its controller has yet to see the spec, or a pod has yet to run.
  package var isPreparing: Bool = false
  /// The UIDs of the pods that run without a failure, and have not been ready yet.
  package var warmingUp: Set<String> = []
  /// The longest time that one of the ready pods ran before it became ready.
  package var warmUpSeconds: Int64 = 0
  /// The longest time that the template lets a container run before it must be ready.
  package var declaredSeconds: Int64 = 0

  package init(_ subject: Subject) { self.subject = subject }

  package var isJob: Bool { subject.isOne(of: .jobs) }
}

extension ClusterState {
  /// Leaves out the subjects that are no workloads, and those that want no pods now.
  package func progress(of subjects: some Sequence<Subject>) -> [Subject: WorkloadProgress] {
    let reader = StateReader(self)
    return Dictionary(subjects.compactMap(reader.progress).map { ($0.subject, $0) }) { $1 }
  }
}

extension StateReader {
  fileprivate func progress(of subject: Subject) -> WorkloadProgress? {
    guard PodSource.resources.contains(where: { subject.isOne(of: $0) }),
      let object = object(subject)
    else { return nil }
    var progress = WorkloadProgress(subject)
    if subject.isOne(of: .cronJobs) {
      progress.isComplete = true
      let stuck = (podSource(subject).map(stuckPods) ?? []).compactMap(\.metadata.controller)
      progress.stuckRuns = Set(stuck.map { Subject($0, in: subject.namespace) })
      return progress
    }
    let counts = WorkloadCounts(object, as: subject)
    if progress.isJob, let counts {
      (progress.template, progress.failure) = (counts.template, counts.failure)
      progress.isComplete = counts.desired == 0
      return progress
    }
    if subject.isOne(of: .pods), object.meta.controller == nil, CoreV1.Pod(object).isTerminal {
      let status = CoreV1.Pod(object).status
      (progress.template, progress.isComplete) = (.string(object.meta.uid), true)
      if status.phase == "Failed" { progress.failure = "its phase is Failed" }
      return progress
    }
    guard let workload = podSource(subject) else { return nil }
    let (all, spec) = (allPods(of: workload, includesTerminating: false), workload.spec)
    let pods = all.filter { stage(ofNode: $0.spec.nodeName) != .lost }
    let starting = pods.filter { !$0.isReady && $0.failure == nil }
    progress.template = workload.isPod ? .string(object.meta.uid) : workload.template.json
    progress.desired = (counts?.desired ?? 1) - Int64(all.count - pods.count)
    progress.ready = Int64(pods.count(where: \.isReady))
    progress.readyPods = Set(pods.filter(\.isReady).map(\.metadata.uid))
    progress.crashes = Set(pods.flatMap(\.crashes).filter { state.time.seconds - $0.seconds < 600 })
    progress.isComplete = counts?.isSettled != false && progress.ready >= progress.desired
    progress.hasFailingPod = pods.contains { $0.failure != nil }
    progress.isPreparing =
      counts?.isObserved == false || starting.contains { $0.status.phase != "Running" }
    progress.warmingUp = Set(starting.filter { $0.status.phase == "Running" }.map(\.metadata.uid))
    progress.warmUpSeconds = pods.compactMap(\.warmUpSeconds).max() ?? 0
    progress.declaredSeconds = (spec.containers + spec.initContainers).reduce(0) {
      max($0, $1.declaredWarmUpSeconds)
    }
    return progress
  }
}

extension CoreV1.Pod {
  fileprivate var crashes: [WorkloadProgress.Crash] {
    guard spec.restartPolicy == "Always" else { return [] }
    let ends = status.containerStatuses.flatMap { [$0.state.terminated, $0.lastState.terminated] }
    return ends.compactMap { end in
      // A shorter run is a failed start, which the checks report once it repeats.
      guard let start = end.startedAt?.seconds, let stop = end.finishedAt?.seconds,
        stop - start >= 5
      else { return nil }
      return WorkloadProgress.Crash(pod: metadata.uid, seconds: stop)
    }
  }

  fileprivate var warmUpSeconds: Int64? {
    guard isReady, let since = condition("Ready")?.lastTransitionTime,
      let start = status.containerStatuses.compactMap(\.state.running.startedAt?.seconds).min()
    else { return nil }
    return max(0, since.seconds - start)
  }
}

extension CoreV1.Container {
  fileprivate var declaredWarmUpSeconds: Int64 {
    let (startup, readiness) = (startupProbe, readinessProbe)
    let attempts = (startup.periodSeconds ?? 0) * (startup.failureThreshold ?? 0)
    let successes = (readiness.periodSeconds ?? 0) * (readiness.successThreshold ?? 0)
    return (startup.initialDelaySeconds ?? 0) + attempts + (readiness.initialDelaySeconds ?? 0)
      + successes
  }
}
