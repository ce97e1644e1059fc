import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Finds the change behind failing pods.
extension Investigation {
  /// Relates the faults that checks have found to an outage, and adds the differences between pods.
  ///
  /// - Parameters:
  ///   - own: The explanations of the workload's failing checks.
  ///   - below: Those of its dependencies.
  func explain(_ outage: Outage, of workload: Subject, own: [Candidate], below: [Candidate])
    async throws -> [Candidate]
  {
    var comparison = PodComparison(
      workload: workload, outage: outage, symptom: try await symptom(of: outage, in: workload),
      now: checks.now)
    let mode = comparison.symptom.mode
    var found =
      [comparison.unexplained] + (own + (mode.hasRun ? below : [])).map(comparison.related)
    func has(_ test: (Candidate) -> Bool) -> Bool {
      found.contains { !$0.facts.contains(.unrelated) && test($0) }
    }
    if has({ $0.facts.contains(.undoClears) }) { return found }
    for event in try await checks.objects([Subject(.pods, namespace: workload.namespace)]) {
      guard let pod = event.object.map(CoreV1.Pod.init), pod.isReady else { continue }
      for image in pod.spec.containers.map(\.image) {
        comparison.readyPods[image, default: []].append(event.subject)
      }
    }
    let inputs = try await checks.inputs(of: workload, runs: outage.runs)
    found += comparison.differences(in: inputs)
    let movesVolumes = has { $0.field?.contains("volumes") == true && !$0.facts.contains(.ranWell) }
    found += try await infrastructure(comparison, blamesClaims: !movesVolumes)
    found += firstStart(comparison, inputs)
    let obstacle = outage.failing.pod.condition("PodScheduled")?.message ?? ""
    if !obstacle.isEmpty, try await !checks.canList([Subject(.nodes), Subject(.pods)]) {
      checks.limits.insert("The nodes, or the pods of other namespaces, could not be read.")
    }
    // The scheduler's words for a place that other pods have taken.
    if ["Insufficient", "Too many pods", "anti-affinity", "free ports"].contains(
      where: obstacle.contains),
      let start = comparison.unexplained.trigger,
      let request = try await trace(of: start)?.externalChange?.event, request.subject == workload,
      request.revision > outage.baseline?.creation ?? 0
    {
      found.append(
        comparison.candidate(
          [.requestsPod], request, "it asks for a further pod, for which no node has room"))
    }
    guard mode.hasRun, !has({ $0.depth > 0 }) else { return found }
    found +=
      try await surroundings(comparison) + dependencies(comparison)
      + otherClients(comparison) + serviceLinks(comparison)
    let hidden = InputHistory.objects(readBy: outage.failing).filter {
      checks.unreadable.contains($0.collection)
    }
    for index in found.indices
    where found[index].facts.isDisjoint(with: [.governs, .named]) && !outage.isInPlace {
      found[index].rivals = hidden.sorted()
    }
    return found
  }

  /// Blames the creation of a workload that has never had a pod that was well.
  private func firstStart(_ comparison: PodComparison, _ inputs: InputHistory) -> [Candidate] {
    let (workload, baseline) = (comparison.workload, comparison.outage.baseline)
    guard let creation = object(workload)?.createRevision, baseline?.creation ?? 0 < creation else {
      return []
    }
    guard let write = inputs.template.first(where: { $0.event.revision == creation })?.event else {
      if creation <= checks.oldest {
        checks.noteStartOfHistory()
      }
      return []
    }
    if let baseline,
      !inputs.differences(from: baseline, to: comparison.outage.failing).contains(where: {
        $0.object == nil
      })
    {
      return []
    }
    return [
      comparison.candidate([.requestsPod], write, "no pod of it has run well since its creation")
    ]
  }

  /// Returns the failures of the pods' nodes and claims, which leave a pod's status saying nothing
  /// about its inputs.
  private func infrastructure(_ comparison: PodComparison, blamesClaims: Bool) async throws
    -> [Candidate]
  {
    let (outage, pod) = (comparison.outage, comparison.outage.failing.pod)
    let evicted = outage.runs.filter {
      $0.pod.status.reason == "Evicted" && $0.start >= outage.baseline?.start ?? $0.start
    }
    let nodes = Set(
      (evicted + [outage.failing]).map { Subject(.nodes, name: $0.pod.spec.nodeName) })
    let claims = pod.spec.references.filter { $0.kind == .claim && blamesClaims }.map {
      Subject(.persistentVolumeClaims, namespace: pod.metadata.namespace, name: $0.name)
    }
    var found: [Candidate] = []
    for event in try await checks.objects(nodes.union(claims).filter { !$0.name.isEmpty }) {
      var failure = Candidate(
        facts: [.nodeFails], subject: event.subject, onset: outage.start, depth: 1)
      if event.subject.isOne(of: .nodes) {
        let isTurnedAway = !evicted.isEmpty || !comparison.symptom.mode.hasRun
        failure.failure =
          CoreV1.Node(event.object ?? .null).status.conditions.lazy.compactMap {
            $0.type == "Ready"
              ? $0.status != "True" && outage.isInPlace ? "NotReady" : nil
              : $0.status == "True" && $0.type.hasSuffix("Pressure") && isTurnedAway ? $0.type : nil
          }.first
        failure.evidence = "pods of \(comparison.workload) ran on this node when they failed"
        failure.remedy = Finding.Kind.nodeDegraded.remedy
      } else {
        let phase = CoreV1.PersistentVolumeClaim(event.object ?? .null).status.phase
        // A claim may wait for a pod that something else keeps from a node.
        guard phase != "Bound",
          pod.condition("PodScheduled")?.message.lowercased().contains("volume") == true
        else { continue }
        let released = try await checks.objects([Subject(.persistentVolumes)]).first {
          let volume = CoreV1.PersistentVolume($0.object ?? .null)
          return volume.status.phase == "Released"
            && volume.spec.claimRef.name == event.subject.name
            && volume.spec.claimRef.namespace == event.subject.namespace
        }
        (failure.facts, failure.failure) = ([.claimUnbound], phase)
        failure.evidence =
          released.map {
            "\($0.subject) is Released, and still refers to an earlier claim of that name"
          }
          ?? "the scheduler waits for its volume"
        failure.remedy =
          released == nil
          ? Finding.Kind.claimPending.remedy
          : "To bind that volume again, with its data, remove its `spec.claimRef.uid`."
      }
      if failure.failure != nil { found.append(failure) }
    }
    return found
  }

  /// Returns the edits of the Services, policies, permissions and claims on which the pods depend.
  private func surroundings(_ comparison: PodComparison) -> [Candidate] {
    let (workload, symptom) = (comparison.workload, comparison.symptom)
    let needed = graph.dependencies(of: workload)
    let pods = ([workload] + needed).filter(\.isWorkload).compactMap(object)
    let lost = losses.filter { ([workload] + needed).contains($0.finding.subject) }.map {
      finding, edit, _ in
      let isDenied =
        finding.kind == .permissionLost
        && ["403", "forbidden"].contains(where: symptom.output.mentions)
      var found = comparison.around(
        isDenied ? [.live, .named] : [.live], edit.event,
        "\(finding.subject): \(finding.message); that began")
      found.field = edit.field
      return found
    }
    let inBracket = edits.filter { $0.event.instant <= comparison.outage.start }
    return lost
      + inBracket.compactMap { edit in
        let subject = edit.event.subject
        guard let baseline = comparison.outage.baseline, !isUndone(edit, since: baseline.creation),
          let (fact, relation) = Self.relation(
            of: edit, to: needed, pods: pods, absent: graph.absent)
        else { return nil }
        var found = comparison.around(
          symptom.output.mentions(subject.name) ? [fact, .named] : [fact], edit.event, relation)
        found.field = edit.field
        return found.facts.contains(.ranWell) ? nil : found
      }
  }

  /// Whether later edits have brought the object back to its state before this one, or this one did.
  /// A state from before `start` does not count, because the pod has never known it.
  private func isUndone(_ edit: Change, since start: Revision) -> Bool {
    let all = edits.filter { $0.event.key == edit.event.key && $0.event.revision > start }
    guard let last = all.first else { return false }
    if last.event.isDeletion, last.event.subject.isOne(of: .services) { return false }
    return all.contains {
      $0 != last && $0.event.revision <= edit.event.revision
        && Change(event: last.event, previous: $0.previous).edits.isEmpty
    }
  }

  private static func relation(
    of edit: Change, to needed: [Subject], pods: [LoggedEvent], absent: Set<Subject>
  )
    -> (fact: Fact, clause: String)?
  {
    let subject = edit.event.subject
    let fields = edit.edits.filter { !$0.path.hasPrefix("metadata") }
    let neighbours = pods.filter { $0.subject.namespace == subject.namespace }
    guard !fields.isEmpty else { return nil }
    if subject.isOne(of: .services, .endpoints) {
      let service = Subject(.services, namespace: subject.namespace, name: subject.name)
      let onlyAdds = fields.allSatisfy { $0.old == nil && !$0.path.contains("selector") }
      guard needed.contains(service) || absent.contains(service), !onlyAdds else { return nil }
      return (.live, "it needs \(service), which changed")
    }
    if needed.contains(subject) {
      if edit.event.previousRevision == 0 {
        return (.inDependency, "\(subject) joined a Service that it needs")
      }
      let isScaledDown = !edit.isTrigger && fields.map(\.path) == ["spec.replicas"]
      return isScaledDown ? (.indirect, "it needs \(subject), which was scaled down") : nil
    }
    if subject.isOne(of: .persistentVolumeClaims), edit.event.isDeletion {
      let claims = neighbours.compactMap(DiagnosedObject.init).compactMap(\.podSpec).flatMap(
        \.references)
      let isMounted = claims.contains { $0.kind == .claim && $0.name == subject.name }
      return isMounted ? (.live, "it needs the data of \(subject), which was deleted") : nil
    }
    return edit.selected(among: neighbours).map {
      (.indirect, "the policy selects the pods of \($0), and changed")
    }
  }

  /// Returns the differences in the pods of the dependencies that look healthy.
  private func dependencies(_ comparison: PodComparison) async throws -> [Candidate] {
    guard let well = comparison.outage.baseline?.start.revision else { return [] }
    var found: [Candidate] = []
    for dependency in graph.dependencies(of: comparison.workload) where dependency.isWorkload {
      guard let event = object(dependency) else { continue }
      let pods = try await checks.pods(of: event)
      let read = try await checks.objects(Set(PodRun.all(in: pods).flatMap(InputHistory.objects)))
      let started = pods.map(\.createRevision).min() ?? 0
      guard
        pods.contains(where: { $0.revision > well })
          || read.contains(where: { $0.revision > started })
      else { continue }
      let runs = try await runs(of: dependency)
      let services = graph.edges.filter { $0.value.contains(dependency) }.map(\.key.name)
      found += comparison.differences(
        of: dependency, names: services, runs: runs,
        inputs: try await checks.inputs(of: dependency, runs: runs))
    }
    return found
  }

  /// Adds the output of failing probes and, if the caller may read it, the end of the log.
  private func symptom(of outage: Outage, in workload: Subject) async throws -> Symptom {
    var symptom = Symptom(outage)
    let pod = outage.failing.subject
    guard symptom.mode.hasRun else { return symptom }
    let prefix = Subject(.events, namespace: pod.namespace, name: pod.name + ".").key
    let probes = try await source.objects(KeySelection(prefixes: [prefix]), at: checks.now.revision)
      .map(WarningEvent.Occurrence.init).filter { $0.reason == "Unhealthy" }
    if let last = probes.max(by: { $0.write.revision < $1.write.revision }) {
      symptom.output.add(message: String(last.message.drop { $0 != ":" }))
    }
    guard let container = symptom.container else { return symptom }
    let isPrevious = symptom.mode != .unready && container.state.running.isPresent
    if let text = await question.log?(pod, container.name, isPrevious), !text.isEmpty {
      symptom.output.add(message: text)
      logs[workload] = Answer.Log(pod: pod, container: container.name, text: text)
    }
    return symptom
  }
}
