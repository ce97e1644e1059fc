import JSONDocument
import KubernetesCore
import LogHistory

/// Decides the writes that restore objects to earlier versions. Pure.
///
/// The plan depends only on the target and the present, so a second run after a partial failure
/// plans just the rest.
struct RevertPlanner {
  let input: RevertInput
  var plan: RevertPlan = RevertPlan()
  /// The namespaces and CRDs that are being deleted. Their objects count as absent.
  private let terminating: [ObjectReference]
  /// The CRDs among the subjects, which the plan restores before their objects.
  private let restoredDefinitions: Set<String>
  /// Whether the namespace was deleted and created again. Its new objects are not the revert's.
  private let isNamespaceReplaced: Bool

  static func plan(_ input: RevertInput) -> RevertPlan {
    var planner = RevertPlanner(input)
    for subject in input.subjects { planner.add(subject) }
    planner.plan.steps = StepOrder.sorted(planner.plan.steps)
    return planner.plan
  }

  private init(_ input: RevertInput) {
    self.input = input
    let containers = input.subjects.filter(\.reference.isContainer)
    terminating = containers.filter { $0.current?.meta.isBeingDeleted == true }.map(\.reference)
    restoredDefinitions = Set(
      containers.filter { $0.reference.resource != "namespaces" }.compactMap(\.reference.name))
    isNamespaceReplaced = containers.contains { $0.target?.meta.uid != $0.current?.meta.uid }
  }

  private mutating func add(_ subject: RevertSubject) {
    var subject = subject
    let isTerminating = subject.current?.meta.isBeingDeleted == true
    if isTerminating || terminating.contains(where: { $0.contains(subject.reference) }) {
      subject.current = nil
    }
    if case .write(let written?) = subject.scope, let target = subject.target {
      return undoUpdate(subject, from: written, to: target)
    }
    if subject.target?.meta.isBeingDeleted == true { subject.target = nil }
    guard subject.target?.meta.resourceVersion != subject.current?.meta.resourceVersion,
      !leaveToController(subject)
    else { return }
    switch (subject.target, subject.current) {
    case (let target?, nil): create(subject, target, isTerminating: isTerminating)
    case (let target?, let current?): restore(subject, target, over: current)
    case (nil, let current?): delete(subject, current)
    case (nil, nil): break
    }
  }

  // MARK: Objects of controllers

  /// Records a subject that a controller maintains. Returns false for any other.
  private mutating func leaveToController(_ subject: RevertSubject) -> Bool {
    guard Self.isControlled(subject) else { return false }
    if let owner = (subject.target ?? subject.current)?.meta.controller,
      subject.scope != .allChanges
    {
      skip(
        subject,
        "\(owner.kind) \(owner.name) controls it; revert the write to that object instead "
          + "(`taffrail log why` finds it)")
    } else if subject.reference.resource != "events" {
      plan.controlled.append(subject.reference)
    }
    noteLostData(ofControlled: subject)
    return true
  }

  private static func isControlled(_ subject: RevertSubject) -> Bool {
    if [subject.target, subject.current].contains(where: { $0?.meta.controller != nil }) {
      return true
    }
    guard subject.scope == .allChanges, let object = subject.target ?? subject.current else {
      return false
    }
    switch subject.reference.resource {
    case "events", "leases.coordination.k8s.io": return true
    // The claims of a StatefulSet may have retained volumes.
    case "persistentvolumeclaims": return false
    case "serviceaccounts" where object.meta.name == "default":
      let isPlain = { (account: JSONValue) in
        let content = subject.content(account)
        return content.objectValue?.count == 3 && content["metadata"]?.objectValue?.count == 2
      }
      return subject.target == nil || subject.current == nil && isPlain(object)
    default: return Manifest.isFromControlPlane(object)
    }
  }

  // MARK: Creates

  private mutating func create(_ subject: RevertSubject, _ target: JSONValue, isTerminating: Bool) {
    let resource = subject.reference.resource
    if subject.scope == .allChanges, Self.hasFinished(target, resource: resource) {
      return note(subject, "had finished; it is not recreated, because it would run again")
    }
    guard canWrite(subject, target) else { return }
    var object = Manifest.creation(of: target, resource: resource)
    if isTerminating { note(subject, "is terminating; it is created when its deletion completes") }
    switch resource {
    case "persistentvolumeclaims": bind(&object, subject, target)
    case "persistentvolumes": note(subject, "volume data is not in the log and does not come back")
    case "jobs.batch", "pods": note(subject, "runs again from the start")
    case "serviceaccounts": note(subject, "tokens issued before its deletion stay invalid")
    case "secrets" where target["type"] == "kubernetes.io/service-account-token":
      note(subject, "gets a new token")
    case "services": noteTakenAddresses(subject, target)
    default: break
    }
    append(subject, .create(object))
  }

  private static func hasFinished(_ object: JSONValue, resource: String) -> Bool {
    switch resource {
    case "pods": ["Succeeded", "Failed"].contains(CoreV1.Pod(object).status.phase)
    case "jobs.batch":
      BatchV1.Job(object).status.conditions.contains {
        ["Complete", "Failed"].contains($0.type) && $0.status == "True"
      }
    default: false
    }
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

  // MARK: Updates

  /// Reverses the fields that one write changed, and keeps later changes to other fields.
  private mutating func undoUpdate(
    _ subject: RevertSubject, from written: JSONValue, to target: JSONValue
  ) {
    guard canWrite(subject, target) else { return }
    let fields = { Manifest.fields(of: $0, resource: subject.reference.resource) }
    guard fields(written) != fields(target) else {
      return note(subject, "the write changed only its status or fields of the control plane")
    }
    if subject.isWrittenBySystem, leaveToController(subject) { return }
    guard let current = subject.current else {
      return conflict(subject, "it was deleted later; revert the deletion first")
    }
    guard hasOneVersion(subject, [written, target, current]) else { return }
    let merge = ThreeWayMerge(
      base: fields(written), target: fields(target), current: fields(current))
    guard merge.conflicts.isEmpty || input.overwrites else {
      return conflict(subject, "a later write changed \(Self.list(merge.conflicts))")
    }
    update(subject, current, from: fields(current), to: merge.result)
  }

  /// Gives an existing object the content of `target`.
  private mutating func restore(
    _ subject: RevertSubject, _ target: JSONValue, over current: JSONValue
  ) {
    guard canWrite(subject, target), hasOneVersion(subject, [target, current]) else { return }
    let present = subject.content(current)
    var desired = subject.content(target)
    if let replicas = current.at("spec", "replicas"), replicas != 0, isAutoscaled(current),
      target.at("spec", "replicas") != 0
    {
      desired.set(replicas, at: "spec", "replicas")
    }
    if target.meta.uid != current.meta.uid {
      let replacement = Replacement(of: desired, by: present, subject.reference)
      guard replacement.overwritten.isEmpty || input.overwrites else {
        return conflict(
          subject,
          "it was created again later and differs in \(Self.list(replacement.overwritten))")
      }
      desired = replacement.desired
      if subject.reference.resource == "persistentvolumeclaims" {
        resumeBinding(subject, target, current)
      }
    }
    update(subject, current, from: present, to: desired)
  }

  private mutating func update(
    _ subject: RevertSubject, _ current: JSONValue, from present: JSONValue, to desired: JSONValue
  ) {
    var desired = desired
    if subject.reference.resource == "persistentvolumeclaims",
      desired.at("spec", "resources") != present.at("spec", "resources")
    {
      note(subject, "keeps its present size, because a volume cannot shrink")
      desired.set(present.at("spec", "resources"), at: "spec", "resources")
    }
    guard desired != present else { return }
    append(subject, .update(uid: current.meta.uid, from: present, to: desired))
  }

  /// Whether an autoscaler that existed at the target sets the replicas of `workload`.
  private func isAutoscaled(_ workload: JSONValue) -> Bool {
    input.subjects.contains { subject in
      guard subject.reference.resource == "horizontalpodautoscalers.autoscaling",
        subject.current != nil, let scaled = subject.target?.at("spec", "scaleTargetRef")
      else { return false }
      return scaled["kind"] == workload["kind"] && scaled["name"] == .string(workload.meta.name)
    }
  }

  // MARK: Deletes

  private mutating func delete(_ subject: RevertSubject, _ current: JSONValue) {
    let isClaim = subject.reference.resource == "persistentvolumeclaims"
    if case .write(let written?) = subject.scope {
      if let change = laterChange(subject, written, current), !input.overwrites {
        return conflict(subject, change)
      }
    } else if isClaim {
      return keep(subject, "was created later and is kept, because its data is not in the log")
    } else if isNamespaceReplaced {
      return keep(subject, "is kept, because it was created in a new namespace of the same name")
    }
    append(subject, .delete(current))
  }

  /// Describes a change that deleting the object created as `written` would discard.
  private func laterChange(_ subject: RevertSubject, _ written: JSONValue, _ current: JSONValue)
    -> String?
  {
    if written.meta.uid != current.meta.uid { return "it was deleted and created again later" }
    if subject.withheldReason != nil, written.meta.resourceVersion != current.meta.resourceVersion {
      return "a later write changed it"
    }
    let changes = ObjectDiff.changes(from: subject.content(written), to: subject.content(current))
    if !changes.isEmpty { return "a later write changed \(Self.list(changes.map(\.path)))" }
    let contents = input.contents.filter {
      subject.reference.contains($0.reference) && !Self.isControlled($0)
    }
    if contents.isEmpty { return nil }
    return "deleting it would also delete \(Self.list(contents.map(\.reference.description)))"
  }

  // MARK: Obstacles

  /// Whether `target` can be sent to the API. Records the reason if not.
  private mutating func canWrite(_ subject: RevertSubject, _ target: JSONValue) -> Bool {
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

  /// Fields of different API versions cannot be compared.
  private mutating func hasOneVersion(_ subject: RevertSubject, _ objects: [JSONValue]) -> Bool {
    let versions = Set(objects.compactMap { $0["apiVersion"]?.stringValue }).sorted()
    guard versions.count > 1 else { return true }
    let contents = objects.map { object in
      var content = subject.content(object)
      content["apiVersion"] = nil
      return content
    }
    if Set(contents).count > 1 {
      skip(
        subject,
        "it was stored as \(versions.joined(separator: " and ")); apply the output of "
          + "`taffrail log at` instead")
    }
    return false
  }

  // MARK: Recording

  mutating func append(_ subject: RevertSubject, _ action: RevertPlan.Step.Action) {
    let managers = subject.target.map(FieldOwnership.entries) ?? []
    plan.steps.append(
      RevertPlan.Step(reference: subject.reference, action: action, managers: managers))
  }

  mutating func note(_ subject: RevertSubject, _ text: String) {
    plan.notes.append(RevertPlan.Remark(reference: subject.reference, text: text))
  }

  private mutating func keep(_ subject: RevertSubject, _ text: String) {
    plan.notes.append(
      RevertPlan.Remark(reference: subject.reference, text: text, isPromiseToKeep: true))
  }

  private mutating func skip(_ subject: RevertSubject, _ text: String) {
    plan.skipped.append(RevertPlan.Remark(reference: subject.reference, text: text))
  }

  private mutating func conflict(_ subject: RevertSubject, _ text: String) {
    plan.conflicts.append(RevertPlan.Remark(reference: subject.reference, text: text))
  }

  /// Joins the first few items and counts the rest.
  static func list(_ items: [String]) -> String {
    let shown = items.prefix(4).joined(separator: ", ")
    return items.count > 4 ? "\(shown) and \(items.count - 4) more" : shown
  }
}
