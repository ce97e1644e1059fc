import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import LogTools

extension LogSource {
  /// Finds the change behind an object's failure, and collects the reasons that the object, its
  /// dependents, their Events and the checks report at a revision.
  public func diagnosis(
    of object: ObjectReference, at revision: Revision, _ question: Question = Question()
  )
    async throws -> Diagnosis
  {
    // Every query reads the same state.
    let checks = try await PastChecks(source: question.secrets ?? self, at: revision)
    checks.includesRoutine = question.includesRoutine
    let last = try await requireLastChange(of: object, at: checks.now.revision)
    let search = try await Investigation(
      of: last.event.subject, question, checks: checks, source: self)
    var diagnoser = Diagnoser(source: self, search: search, namespace: object.namespace)
    let candidates = try await diagnoser.examine(last)
    var diagnosis = Diagnosis(answer: try await search.answer(among: candidates))
    diagnosis.findings = diagnoser.findings + (try await search.reasons(for: diagnosis.answer))
    for index in diagnosis.findings.indices
    where diagnosis.findings[index].reason.reason == "Deleted" {
      diagnosis.findings[index].undo = diagnosis.answer.undo
    }
    let hidden = checks.unreadable.filter { $0.namespace == object.namespace }.map(\.resource)
      .sorted()
    diagnosis.withheldResources = diagnoser.withheld.union(hidden)
    if !diagnoser.isUnhealthy { diagnosis.withheldResources.formIntersection(Checks.essential) }
    diagnosis.answer.limits = checks.limits.sorted()
    if [.likely, .unexplained, .healthy].contains(diagnosis.answer.verdict), !hidden.isEmpty {
      diagnosis.answer.limits.append("These could not be read: \(hidden.joined(separator: ", ")).")
    }
    try await diagnosis.answer.askOwners(in: self, cluster: question.cluster)
    return diagnosis
  }

  /// Returns the deletion of the CRD or namespace that took an object along.
  func containerDeletion(of removal: LoggedEvent) async throws -> (
    container: Subject, request: LoggedEvent
  )? {
    guard !removal.isExternal, let object = Subject(removal.key) else { return nil }
    let definitions = "customresourcedefinitions.apiextensions.k8s.io"
    for container in [
      Subject(resource: definitions, namespace: "", name: object.resource),
      Subject(.namespaces, name: object.namespace),
    ] where !container.name.isEmpty {
      guard let last = try await retainedChange(of: container.key, notAfter: removal.revision),
        last.event.object?.meta.isBeingDeleted == true || last.event.revision == removal.revision,
        let request = try await deletionRequest(before: last.event)
      else { continue }
      return (container, request)
    }
    return nil
  }

  /// The first request to delete the incarnation of an object that `event` wrote or removed.
  fileprivate func deletionRequest(before event: LoggedEvent) async throws -> LoggedEvent? {
    var filter = LogFilter()
    filter.reference = ObjectReference(key: event.key)
    filter.verb = "delete"
    let page = try await changes(
      ChangeQuery(filter, through: event.revision, newestFirst: true, limit: 16))
    return page.changes.last { $0.event.createRevision == event.createRevision }?.event
  }
}

/// Collects the reasons that statuses and Events report.
private struct Diagnoser {
  /// Leaves out the managed fields and annotations of dependents.
  private static let dependentFields: [String] = [
    "metadata.name", "metadata.uid", "metadata.ownerReferences", "metadata.deletionTimestamp",
    "metadata.finalizers", "spec", "status",
  ]
  /// Bounds the lookups for a StatefulSet, whose pods each have their own claims.
  private static let maximumClaims: Int = 100

  let source: any LogSource
  let search: Investigation
  let namespace: String?
  var findings: [Diagnosis.Finding] = []
  /// The resources that might hold more reasons.
  var withheld: Set<String> = []
  var isUnhealthy: Bool = false

  private var revision: Revision { search.checks.now.revision }

  /// Returns the candidates for the answer.
  mutating func examine(_ last: Change) async throws -> [Candidate] {
    guard let root = DiagnosedObject(last.event) else { return [try await examineRemoval(last)] }
    var objects = [root] + (try await dependents(of: root)).filter(\.isUnhealthy)
    for object in objects {
      try await addReasons(of: object, withOrigin: object.write == root.write)
    }
    let claims = objects.compactMap(\.podSpec).flatMap(\.references).filter { $0.kind == .claim }
    let keys = Set(claims.map(\.name)).sorted().prefix(Self.maximumClaims).map {
      key("persistentvolumeclaims", $0)
    }
    for event in try await source.objects(KeySelection(keys: keys), at: revision) {
      guard let claim = DiagnosedObject(event), claim.isUnhealthy else { continue }
      objects.append(claim)
      try await addReasons(of: claim, withOrigin: true)
    }
    try await addEvents(about: objects)
    isUnhealthy = objects.contains(where: \.isUnhealthy)
    try await search.examine()
    findings += try await quotas()
    let candidates = try await search.candidates()
    let status = search.graph.root == root.write.subject ? root.reasons.last : nil
    var state = search.state(status: status)
    if status?.reason == "Terminating",
      let request = findings.first(where: { $0.reason == status })?.origin?.links.first?.change
    {
      (state.facts, state.write) = ([.deletes], request.event)
    }
    return candidates + [state]
  }

  /// Names the request behind a removal that a kubelet or a finalizer completed.
  private mutating func examineRemoval(_ last: Change) async throws -> Candidate {
    let (key, subject) = (last.event.key, last.event.subject)
    for reason in last.previous?.object.map(StatusReason.all) ?? [] where reason.subject.isEmpty {
      findings.add(.init(key: key, reason: reason, revision: last.event.previousRevision))
    }
    let cascade = try await source.containerDeletion(of: last.event)
    let own = cascade == nil ? try await source.deletionRequest(before: last.event) : nil
    guard let request = cascade?.request ?? own else {
      return Candidate(facts: [.removed], subject: subject)
    }
    let trace = try await origin(request)
    let reason = StatusReason(
      reason: request.isEviction ? "Evicted" : "Deleted",
      message: cascade.map { "with \($0.container), by \(request.who)" }
        ?? "requested by \(request.who)")
    let isInChain =
      cascade == nil
      && [last.event.revision, last.event.provenance.cause].contains(request.revision)
    if !isInChain || request.isExternal && !request.deletesPod {
      findings.append(.init(key: key, reason: reason, origin: isInChain ? nil : trace))
    }
    guard trace != nil, request.isExternal || cascade != nil else {
      return Candidate(facts: [.removed], subject: subject)
    }
    return Candidate(facts: [.deletes], subject: subject, failure: reason.text, write: request)
  }

  private mutating func addReasons(of object: DiagnosedObject, withOrigin: Bool) async throws {
    for reason in object.reasons {
      var finding = Diagnosis.Finding(
        key: object.write.key, reason: reason, revision: object.write.revision)
      if withOrigin, reason.reason == "Terminating" {
        finding.origin = try await origin(try await source.deletionRequest(before: object.write))
      }
      findings.add(finding)
    }
  }

  /// The ReplicaSets, Jobs and pods below a workload, the most recently created of each first.
  private mutating func dependents(of root: DiagnosedObject) async throws -> [DiagnosedObject] {
    var all: [DiagnosedObject] = []
    var owners = [root]
    while let resource = owners.lazy.compactMap(\.dependentResource).first {
      let uids = Set(owners.filter { $0.dependentResource != nil }.map(\.value.meta.uid))
      var query = ObjectQuery(
        revision: revision, resource: resource, namespace: namespace,
        labels: root.selector ?? owners.first?.selector)
      query.fields = Self.dependentFields
      let page = try await source.allObjects(query)
      withheld.formUnion(page.withheldResources)
      owners = page.objects.compactMap(DiagnosedObject.init)
        .filter { $0.value.meta.controller.map { uids.contains($0.uid) } ?? false }
        .sorted { $0.write.createRevision > $1.write.createRevision }
      // The earlier Jobs of a CronJob are history.
      if resource == "jobs.batch" { owners = Array(owners.prefix(1)) }
      all += owners
    }
    return all
  }

  private mutating func addEvents(about objects: [DiagnosedObject]) async throws {
    // A healthy pod or workload costs no list of Events.
    let objects = objects.filter {
      $0.isUnhealthy || $0.podSpec == nil || $0.resource == "cronjobs.batch"
    }
    guard let first = objects.first else { return }
    var query = ObjectQuery(
      revision: revision, resource: "events", namespace: namespace ?? "default")
    query.fields = WarningEvent.fields
    var writes: [LoggedEvent]
    if objects.contains(where: \.isUnhealthy) {
      // Recorders name an Event after its object, and dependents are named after their owner.
      let stems = Set(
        objects.map { $0.value.meta.name.prefix(min(50, first.value.meta.name.count)) })
      // Any other name is valid too, so all Events are read if they are the only clue.
      if namespace != nil, stems.count <= 32, objects.contains(where: { !$0.reasons.isEmpty }) {
        query.selection = KeySelection(prefixes: stems.sorted().map { key("events", String($0)) })
      }
      let page = try await listIfPermitted(query)
      writes = page?.objects ?? []
      withheld.formUnion(page?.withheldResources ?? ["events"])
    } else {
      // Recorders name an Event after its object, so one short page is enough.
      (query.after, query.limit) = (key("events", first.value.meta.name + "."), 50)
      writes = namespace == nil ? [] : try await source.objects(query).objects
    }
    let events = Dictionary(grouping: writes.map(WarningEvent.Occurrence.init), by: \.uid)
    for object in objects where !object.value.meta.uid.isEmpty {
      for finding in WarningEvent.current(events[object.value.meta.uid] ?? [], about: object) {
        findings.add(finding)
      }
    }
  }

  /// Returns nil if the caller may not query the history of the query's namespace.
  private func listIfPermitted(_ query: ObjectQuery) async throws -> ObjectPage? {
    do {
      return try await source.allObjects(query)
    } catch let error as LogToolError where error.kind == .forbidden {
      return nil
    }
  }

  /// The quotas that the checks and the reasons name, each with the write that set the limit.
  private func quotas() async throws -> [Diagnosis.Finding] {
    let checked = search.findings.filter { $0.subject == search.graph.root }.map(\.message)
    let denials = (checked + findings.map(\.reason.message)).compactMap {
      QuotaDenial(in: $0, namespace: namespace ?? "")
    }
    guard !denials.isEmpty else { return [] }
    let quotas = Set(denials.map(\.quota))
    let edits = try await search.checks.edits(of: quotas, in: []).changes
    var found: [Diagnosis.Finding] = []
    for quota in try await search.checks.objects(quotas) {
      let own = denials.filter { $0.quota == quota.subject }
      let edit = edits.first { edit in
        edit.event.key == quota.key && (edit.previous != nil || edit.event.previousRevision == 0)
          && own.contains { $0.isDecided(byEditFrom: edit.previous?.object, to: edit.event.object) }
      }
      if edit == nil {
        search.checks.limits.insert("None of the searched edits set the limit of \(quota.subject).")
      }
      let usage = QuotaDenial.usage(of: quota.object ?? .null)
      found.append(
        .init(
          key: quota.key, reason: StatusReason(reason: "Quota", message: usage),
          origin: try await origin(edit?.event)))
    }
    return found
  }

  private func origin(_ event: LoggedEvent?) async throws -> CausalTrace? {
    guard let event else { return nil }
    return try await source.trace(of: event.revision, key: event.key)
  }

  private func key(_ resource: String, _ name: String) -> Key {
    ObjectReference(resource: resource, namespace: namespace, name: name).prefix
  }
}
