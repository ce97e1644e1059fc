import ChangeOwners
import JSONDocument
import KubernetesCore
import LogHistory
import LogTools
import UserText

/// Decides the writes that restore objects to earlier versions. Pure.
///
/// The plan depends only on the target and the present, so a second run after a partial failure
/// plans just the rest.
struct RevertPlanner {
  let input: RevertInput
  var plan: RevertPlan = RevertPlan()
  /// The subjects that get the owners of their target versions back, if they lack them.
  var adoptable: [RevertSubject] = []
  let subjectsByTargetUID: [String: RevertSubject]
  /// The kind, namespace and name of each workload whose autoscaler exists now and at the target.
  let autoscaled: Set<[String]>
  /// The names of the deleted PersistentVolumes that the plan creates again.
  let restoredVolumes: Set<String>
  /// The namespaces and CRDs that are being deleted. Their objects count as absent.
  private let terminating: [ObjectReference]
  /// The CRDs among the subjects, which the plan restores before their objects.
  private let restoredDefinitions: Set<String>
  /// Whether the namespace was deleted since the target. Objects in a new one are not the revert's.
  private let isNamespaceReplaced: Bool

  static func plan(_ input: RevertInput) -> RevertPlan {
    var planner = RevertPlanner(input)
    for subject in input.subjects { planner.add(subject) }
    planner.addAdoptions()
    planner.plan.steps = StepOrder.sorted(planner.plan.steps)
    planner.plan.subjects = input.subjects.filter {
      $0.role != .reported && $0.target?.meta.resourceVersion != $0.current?.meta.resourceVersion
        || $0.scope != .allChanges
    }.map(\.reference)
    planner.plan.withheldResources = input.withheldResources
    if input.isRecording { planner.plan.withholding = "the recorder cannot list" }
    return planner.plan
  }

  private init(_ input: RevertInput) {
    self.input = input
    let written = input.subjects.filter { $0.role != .reported }
    let containers = written.filter(\.reference.isContainer)
    terminating = containers.filter { $0.current?.meta.isBeingDeleted == true }.map(\.reference)
    restoredDefinitions = Set(
      containers.filter { $0.reference.resource != "namespaces" }.compactMap(\.reference.name))
    isNamespaceReplaced = containers.contains {
      $0.reference.resource == "namespaces" && $0.target != nil && $0.survivor == nil
    }
    restoredVolumes = Set(
      written.filter {
        $0.reference.resource == "persistentvolumes" && $0.target != nil
          && $0.current?.meta.isBeingDeleted != false
      }.compactMap(\.reference.name))
    subjectsByTargetUID = Dictionary(
      input.subjects.compactMap { subject in subject.target.map { ($0.meta.uid, subject) } }
    ) { first, _ in first }
    autoscaled = Set(
      (input.subjects + input.autoscalers).compactMap { subject in
        guard subject.reference.isAutoscaler, subject.current != nil, let target = subject.target
        else { return nil }
        let scaled = AutoscalingV2.HorizontalPodAutoscaler(target).spec.scaleTargetRef
        return [scaled.kind, target.meta.namespace, scaled.name]
      })
  }

  func isInTerminatingContainer(_ subject: RevertSubject) -> Bool {
    terminating.contains { $0.contains(subject.reference) }
  }

  /// The present version of a subject; nil if it is absent or about to be.
  func presentVersion(of subject: RevertSubject) -> JSONValue? {
    subject.current.flatMap {
      $0.meta.isBeingDeleted || isInTerminatingContainer(subject) ? nil : $0
    }
  }

  private mutating func add(_ original: RevertSubject) {
    var subject = original
    subject.current = presentVersion(of: original)
    if subject.current == nil { subject.terminating = original.current }
    if let edit = subject.interference, !input.overwrites,
      subject.current.map(subject.content) != subject.target.map(subject.content)
    {
      conflict(subject, "a write in between changed \(Self.list(edit.fields))")
      guard input.skipsConflicts, let before = edit.before else { return }
      subject.target = before
    }
    if case .write(let written?) = subject.scope, let target = subject.target,
      written.meta.uid == target.meta.uid
    {
      return undoUpdate(subject, from: written, to: target)
    }
    if subject.target?.meta.isBeingDeleted == true {
      subject.target = nil
    } else if subject.target == nil, subject.current == nil {
      return noteUnfinishedDeletion(original)
    }
    guard subject.target?.meta.resourceVersion != subject.current?.meta.resourceVersion else {
      return
    }
    if subject.role == .reported { return report(subject) }
    if subject.role == .dependent, subject.current != nil,
      subject.survivor != nil || subject.reference.resource == "namespaces"
    {
      if !Regeneration.covers(subject) { adoptable.append(subject) }
      return
    }
    guard !leaveToController(subject) else { return }
    switch (subject.target, subject.current) {
    case (let target?, nil): create(subject, target)
    case (let target?, let current?): restore(subject, target, over: current)
    case (nil, let current?): delete(subject, current)
    case (nil, nil): break
    }
  }

  /// Names a difference outside the selection, with the command that restores it.
  private mutating func report(_ subject: RevertSubject) {
    guard subject.target.map(subject.content) != subject.current.map(subject.content),
      !Regeneration.covers(subject)
    else { return }
    let state =
      subject.current == nil
      ? "was deleted" : subject.target == nil ? "was created later" : "has changed"
    let object = ShellWord.quoted("\(subject.reference.resource)/\(subject.reference.name ?? "")")
    skip(
      subject,
      "\(state), and is cluster-scoped; run `taffrail revert \(object) --to "
        + "\(input.targetRevision)\(input.commandFlags)`")
  }

  // MARK: Creates

  private mutating func create(_ subject: RevertSubject, _ target: JSONValue) {
    let resource = subject.reference.resource
    if hasFinished(subject) {
      return leaveFinished(subject, "had finished; it is not recreated, because it would run again")
    }
    guard canWrite(subject, target) else { return }
    var object = Manifest.creation(of: target, resource: resource)
    deferOwners(of: &object, subject)
    if subject.reference.isClaim { return createClaim(object, subject, target) }
    if subject.terminating?.meta.isBeingDeleted == true {
      note(subject, "is terminating; it is created when its deletion completes")
    }
    switch resource {
    case "persistentvolumes": noteData(ofVolume: subject)
    case "jobs.batch", "pods": note(subject, "runs again from the start")
    case "serviceaccounts": note(subject, "tokens issued before its deletion stay invalid")
    case "secrets" where target["type"] == "kubernetes.io/service-account-token":
      note(subject, "gets a new token")
    case "services": noteTakenAddresses(subject, target)
    default: break
    }
    append(subject, .create(object))
  }

  /// Whether a Job or pod had finished at the target, or did so before its deletion.
  func hasFinished(_ subject: RevertSubject) -> Bool {
    let resource = subject.reference.resource
    if FinishedWork.result(of: subject.target, resource: resource) != nil { return true }
    let later = FinishedWork.result(
      of: subject.lastVersion ?? subject.terminating, resource: resource)
    // A Job can fail only because its namespace's deletion reaches its pods first.
    return later == .succeeded || later == .failed && !isNamespaceReplaced
  }

  /// Records finished work. If the user asked for just that object, the revert has not restored it.
  mutating func leaveFinished(_ subject: RevertSubject, _ text: String) {
    if subject.role == .named { skip(subject, text) } else { tolerate(subject, text) }
  }

  private mutating func noteTakenAddresses(_ subject: RevertSubject, _ target: JSONValue) {
    let wanted = ServiceAddresses.held(by: target)
    for other in input.services where other.meta.uid != target.meta.uid {
      for address in ServiceAddresses.held(by: other) where wanted.contains(address) {
        let isDeletedFirst = input.subjects.contains {
          $0.target == nil && $0.current?.meta.uid == other.meta.uid
        }
        if isDeletedFirst, !isNamespaceReplaced { continue }
        note(
          subject,
          "\(address) now belongs to services/\(other.meta.namespace)/\(other.meta.name); "
            + "a new one is allocated")
      }
    }
  }

  // MARK: Deletes

  private mutating func delete(_ subject: RevertSubject, _ current: JSONValue) {
    if case .write(let written?) = subject.scope {
      if let change = laterChange(subject, written, current), !input.overwrites {
        return conflict(subject, change)
      }
    } else if subject.reference.isClaim {
      return keep(subject, "was created later and is kept, because its data is not in the log")
    } else if isNamespaceReplaced {
      return keep(subject, "is kept, because it was created in a new namespace of the same name")
    }
    let contents = (subject.reference.isContainer ? input.contents : []).filter {
      subject.reference.contains($0.reference) && !Regeneration.covers($0)
    }
    guard contents.isEmpty || input.overwrites else {
      let names = Self.list(Set(contents.map(\.reference.description)).sorted())
      return conflict(subject, "deleting it would also delete \(names)")
    }
    let unrecorded = input.unrecordedResources.filter {
      subject.reference.contains(
        ObjectReference(resource: $0, namespace: current.meta.name, name: ""))
    }
    let unlogged = input.unloggedContents[subject.reference] ?? UnloggedContents()
    let names = unrecorded.map { $0.prefix { $0 != "." } }.joined(separator: ", ")
    let losses = [
      unlogged.objects.isEmpty ? nil : Self.list(unlogged.objects.map(\.description)),
      unrecorded.isEmpty ? nil : "any \(names), which are not recorded",
      unlogged.unreadable.isEmpty
        ? nil
        : "any dependents among \(Self.list(unlogged.unreadable)), which could not be read; "
          + "try again when you can list them",
    ].compactMap(\.self)
    if !losses.isEmpty {
      let text = "deleting it would also delete " + losses.joined(separator: ", and ")
      guard input.overwrites else { return conflict(subject, text) }
      note(subject, text)
    }
    // The record before it cannot be restored, so the release would have no deployed revision.
    if subject.unseenVersion != nil, CoreV1.Secret(current).type == "helm.sh/release.v1",
      current.meta.label("version") != "1"
    {
      return skip(subject, "its values were not recorded; run `helm rollback` to reset the release")
    }
    var deletion = step(subject, .delete(current))
    deletion.requiredVersion = subject.unseenVersion
    plan.steps.append(deletion)
  }

  /// Describes a change that deleting the object created as `written` would discard.
  private func laterChange(_ subject: RevertSubject, _ written: JSONValue, _ current: JSONValue)
    -> String?
  {
    if written.meta.uid != current.meta.uid { return "it was deleted and created again later" }
    if subject.withheldReason != nil, written.meta.resourceVersion != current.meta.resourceVersion {
      return "a later write changed it"
    }
    let present = subject.content(current)
    let changes = ObjectDiff.changes(
      from: Regeneration.keepingComputedFields(of: present, in: subject.content(written)),
      to: present)
    return changes.isEmpty ? nil : "a later write changed \(Self.list(changes.map(\.path)))"
  }

  /// Records an object that the target lacks and that a finalizer or grace period still keeps.
  private mutating func noteUnfinishedDeletion(_ subject: RevertSubject) {
    guard let object = subject.current, subject.role != .reported,
      !isInTerminatingContainer(subject), !Regeneration.covers(subject),
      subject.scope != .allChanges || !subject.reference.isClaim
    else { return }
    let finalizers = Self.list(object.meta.finalizers)
    skip(subject, "is still terminating" + (finalizers.isEmpty ? "" : "; it has \(finalizers)"))
  }

  // MARK: Obstacles

  /// Whether `target` can be sent to the API. Records the reason if not.
  mutating func canWrite(_ subject: RevertSubject, _ target: JSONValue) -> Bool {
    let resource = subject.reference.apiResource(for: target)
    if let reason = subject.withheldReason {
      skip(subject, reason)
    } else if subject.reference.resource == "secrets", Self.hasPlaceholder(target) {
      skip(subject, "the log returned it with redacted values")
    } else if input.unserved.contains(resource),
      !restoredDefinitions.contains(subject.reference.resource)
    {
      skip(
        subject,
        "the API no longer serves \(resource) in \(resource.version); install its CRD, or revert "
          + "the CRD's deletion, then run this again")
    } else {
      return true
    }
    return false
  }

  /// A second guard, for a source that redacts a Secret without saying so.
  private static func hasPlaceholder(_ secret: JSONValue) -> Bool {
    let values = ["data", "stringData"].flatMap { field -> [JSONValue?] in
      secret[field]?.objectValue.map { Array($0.values) } ?? [secret[field]]
    }
    return (values + [secret.at("metadata", "annotations", ThreeWayMerge.lastApplied)]).contains {
      $0 == .string(SecretRedaction.marker) || $0 == .string(SecretRedaction.changedMarker)
    } || secret["unreadable"] != nil
  }

  // MARK: Recording

  func step(_ subject: RevertSubject, _ action: RevertPlan.Step.Action) -> RevertPlan.Step {
    let managers = subject.target.map(FieldOwnership.entries) ?? []
    return RevertPlan.Step(reference: subject.reference, action: action, managers: managers)
  }

  mutating func append(_ subject: RevertSubject, _ action: RevertPlan.Step.Action) {
    plan.steps.append(step(subject, action))
  }

  mutating func tolerate(_ subject: RevertSubject, _ text: String) {
    plan.tolerated.append(RevertPlan.Remark(reference: subject.reference, text: text))
  }

  mutating func note(_ subject: RevertSubject, _ text: String) {
    plan.notes.append(RevertPlan.Remark(reference: subject.reference, text: text))
  }

  private mutating func keep(_ subject: RevertSubject, _ text: String) {
    plan.tolerated.append(
      RevertPlan.Remark(reference: subject.reference, text: text, isPromiseToKeep: true))
  }

  mutating func skip(_ subject: RevertSubject, _ text: String) {
    plan.skipped.append(RevertPlan.Remark(reference: subject.reference, text: text))
  }

  mutating func conflict(_ subject: RevertSubject, _ text: String) {
    guard !input.skipsConflicts else { return skip(subject, text) }
    plan.conflicts.append(RevertPlan.Remark(reference: subject.reference, text: text))
  }

  /// Joins the first few items and counts the rest.
  static func list(_ items: [String]) -> String {
    let shown = items.prefix(4).joined(separator: ", ")
    return items.count > 4 ? "\(shown) and \(items.count - 4) more" : shown
  }
}
