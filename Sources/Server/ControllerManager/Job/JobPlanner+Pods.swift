import JSONDocument
import KubernetesClient
import KubernetesCore

extension JobPlanner {
  /// Makes what is missing or deletes what is too much.
  func manage(succeeded: Int, _ plan: inout Plan) {
    if facts.isSuspended {
      plan.discard = active.map(\.pod)
      return
    }
    let wanted =
      facts.completions.map { max(0, min($0 - succeeded, facts.parallelism)) }
      ?? (succeeded > 0 ? active.count : facts.parallelism)
    plan.discard = surplus(wanted: wanted)
    guard plan.discard.isEmpty else { return }
    let terminating = facts.replacesOnlyEnded ? pods.count(where: \.isTerminating) : 0
    let missing = min(wanted - active.count - terminating, Self.burst)
    guard missing > 0 else { return }
    if facts.backoffLimitPerIndex == nil, let rest = plan.backoff.rest(now: now) {
      plan.waitMilliseconds = rest
      return
    }
    guard facts.isIndexed else {
      plan.create = Array(repeating: NewPod(), count: missing)
      return
    }
    for index in freeIndexes(missing) { add(index, &plan) }
  }

  private func surplus(wanted: Int) -> [JSONValue] {
    var surplus: [JSONValue] = []
    var rest = active.map(\.pod)
    if facts.isIndexed {
      var taken: Set<Int> = []
      rest = []
      // Of two pods of one index the one that serves more stays.
      for pod in DeletionRank.sorted(active.map(\.pod)).reversed() {
        if let index = JobPod(pod: pod, job: facts).index, taken.insert(index).inserted {
          rest.append(pod)
        } else {
          surplus.append(pod)
        }
      }
    }
    let more = active.count - wanted - surplus.count
    if more > 0 { surplus += DeletionRank.sorted(rest).prefix(more) }
    return Array(surplus.prefix(Self.burst))
  }

  private func freeIndexes(_ count: Int) -> [Int] {
    var taken = succeededIndexes.union(failedIndexes ?? CompletionIndexes())
    for pod in pods where pod.isActive || facts.replacesOnlyEnded && pod.isTerminating {
      if let index = pod.index { taken.insert(index) }
    }
    return taken.missing(below: facts.completions ?? 0, limit: count)
  }

  private func add(_ index: Int, _ plan: inout Plan) {
    var new = NewPod(index: index)
    if facts.backoffLimitPerIndex != nil {
      new.failures = 0
      if let last = successorless[index] {
        let isIgnored = last.verdict.action == .ignore
        new.failures = last.earlierFailures + (isIgnored ? 0 : 1)
        new.ignoredFailures = last.earlierIgnoredFailures + (isIgnored ? 1 : 0)
        let rest = JobBackoff.rest(
          failures: last.allEarlierFailures + 1, last: last.endedAt, now: now)
        if rest > 0 {
          plan.waitMilliseconds = min(plan.waitMilliseconds ?? rest, rest)
          return
        }
      }
    }
    plan.create.append(new)
  }

  /// The template of one new pod.
  func template(_ new: NewPod) -> JSONValue {
    var template = job.at("spec", "template") ?? [:]
    guard let index = new.index else { return template }
    let text = JSONValue.string(String(index))
    template.set(text, at: "metadata", "labels", JobPod.indexKey)
    template.set(text, at: "metadata", "annotations", JobPod.indexKey)
    if let failures = new.failures {
      template.set(.string(String(failures)), at: "metadata", "annotations", JobPod.failuresKey)
    }
    if new.ignoredFailures > 0 {
      template.set(
        .string(String(new.ignoredFailures)), at: "metadata", "annotations",
        JobPod.ignoredFailuresKey)
    }
    template.set(.string("\(job.meta.name)-\(index)"), at: "spec", "hostname")
    let variable: JSONValue = [
      "name": "JOB_COMPLETION_INDEX",
      "valueFrom": ["fieldRef": ["fieldPath": .string("metadata.labels['\(JobPod.indexKey)']")]],
    ]
    for key in ["initContainers", "containers"] {
      guard let containers = template.at("spec", key)?.arrayValue else { continue }
      template.set(
        .array(
          containers.map { container in
            var container = container
            let variables = container["env"]?.arrayValue ?? []
            if !variables.contains(where: { $0["name"] == variable["name"] }) {
              container["env"] = .array(variables + [variable])
            }
            return container
          }), at: "spec", key)
    }
    return template
  }
}
