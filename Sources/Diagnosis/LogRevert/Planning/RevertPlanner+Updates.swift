import ChangeOwners
import JSONDocument
import KubernetesCore
import LogHistory

// Restores objects that exist, by an update or, if a field is immutable, by a replacement.
extension RevertPlanner {
  /// The resources whose deletion destroys more than a new object restores.
  private static let irreplaceable: Set<String> = [
    "namespaces", "nodes", "persistentvolumeclaims", "persistentvolumes",
    ObjectReference.definitionResource,
  ]

  /// Reverses the fields that one write changed, and keeps later changes to other fields.
  mutating func undoUpdate(_ subject: RevertSubject, from written: JSONValue, to target: JSONValue)
  {
    guard canWrite(subject, target) else { return }
    let fields = { Manifest.fields(of: $0, resource: subject.reference.resource) }
    guard fields(written) != fields(target) else {
      guard subject.role == .named else { return }
      return tolerate(subject, "the write changed only its status or fields of the control plane")
    }
    if subject.isWrittenBySystem, leaveToController(subject) { return }
    guard let current = subject.current else {
      if subject.role != .named, leaveToController(subject) { return }
      return conflict(subject, "it was deleted later; revert the deletion first")
    }
    guard hasOneVersion(subject, [written, target, current]) else { return }
    let merge = ThreeWayMerge(
      base: fields(written), target: fields(target), current: fields(current),
      keepsCurrent: !input.overwrites)
    if !merge.conflicts.isEmpty, !input.overwrites {
      conflict(subject, "a later write changed \(Self.list(merge.conflicts))")
      guard input.skipsConflicts else { return }
    }
    update(subject, current, from: fields(current), to: merge.result)
  }

  /// Gives an existing object the content of `target`.
  mutating func restore(_ subject: RevertSubject, _ target: JSONValue, over current: JSONValue) {
    guard canWrite(subject, target), hasOneVersion(subject, [target, current]) else { return }
    // A hook that has replaced a finished Job goes, unless it has succeeded too.
    if target.meta.uid != current.meta.uid, hasFinished(subject), isAsWritten(subject),
      FinishedWork.result(of: current, resource: subject.reference.resource) != .succeeded
    {
      plan.steps.append(step(subject, .delete(current)))
      return tolerate(subject, "its former version had finished, and is not created again")
    }
    let present = subject.content(current)
    var desired = Regeneration.keepingComputedFields(of: present, in: subject.content(target))
    if let replicas = current.at("spec", "replicas"), replicas != 0, isAutoscaled(current),
      let former = target.at("spec", "replicas"), former != 0, former != replicas
    {
      desired.set(replicas, at: "spec", "replicas")
      tolerate(subject, "keeps the \(replicas.text) replicas of its autoscaler, not \(former.text)")
    }
    if target.meta.uid != current.meta.uid {
      let replacement = Replacement(of: desired, by: present, subject.reference)
      if replacement.desired != present, hasFinished(subject) {
        return leaveFinished(subject, "its former version had finished, and would run again")
      }
      guard replacement.overwritten.isEmpty || input.overwrites || isAsWritten(subject) else {
        return conflict(
          subject,
          "it was created again later and differs in \(Self.list(replacement.overwritten))")
      }
      if subject.reference.resource == "services",
        input.rejectedReplacements[subject.reference] == nil,
        regainsClusterIP(of: target, from: current)
      {
        note(
          subject,
          "clients that have learned \(CoreV1.Service(current).spec.clusterIP) since will need a restart"
        )
        let object = ThreeWayMerge(base: present, target: desired, current: current).result
        return recreate(subject, current, as: object, because: "its cluster IP cannot change")
      }
      desired = replacement.desired
      if subject.reference.isClaim { resumeBinding(subject, target, current) }
      if subject.reference.resource == "services" { noteNewAddresses(subject, target, desired) }
    }
    adoptable.append(subject)
    update(subject, current, from: present, to: desired)
  }

  /// Whether the undone writes replaced the object, and nothing has changed it since.
  private func isAsWritten(_ subject: RevertSubject) -> Bool {
    guard case .write(let written?) = subject.scope else { return false }
    return subject.content(written) == subject.current.map(subject.content)
  }

  /// Whether to replace a Service so that clients which hold its former cluster IP reach it again.
  private func regainsClusterIP(of target: JSONValue, from current: JSONValue) -> Bool {
    let (former, present) = (CoreV1.Service(target).spec, CoreV1.Service(current).spec)
    // Endpoints that no selector regenerates would be deleted with the Service.
    guard !input.isComparison, let address = IPAddress(former.clusterIP),
      let held = IPAddress(present.clusterIP), held != address, !former.selector.isEmpty,
      !input.services.contains(where: { ServiceAddresses.holds(address, $0) })
    else { return false }
    let isKnownFree = !input.services.isEmpty
    // A new load balancer may get another external address.
    return input.overwrites || isKnownFree && present.type != "LoadBalancer"
  }

  private mutating func noteNewAddresses(
    _ subject: RevertSubject, _ target: JSONValue, _ desired: JSONValue
  ) {
    let held = ServiceAddresses.held(by: desired)
    let lost = ServiceAddresses.held(by: target).filter { !held.contains($0) }
    guard !lost.isEmpty else { return }
    tolerate(subject, "has \(held.joined(separator: ", ")), not \(lost.joined(separator: ", "))")
    let former = CoreV1.Service(target).spec
    guard let address = IPAddress(former.clusterIP), !ServiceAddresses.holds(address, desired),
      !former.selector.isEmpty
    else { return }
    if let error = input.rejectedReplacements[subject.reference] {
      note(
        subject, "is not replaced to regain its cluster IP, because a fork rejected that: \(error)")
    } else if input.services.contains(where: { ServiceAddresses.holds(address, $0) }) {
      note(subject, "another Service has taken its cluster IP")
    } else if !input.overwrites {
      note(subject, "--overwrite replaces it to regain its cluster IP")
    }
  }

  private mutating func update(
    _ subject: RevertSubject, _ current: JSONValue, from present: JSONValue, to desired: JSONValue
  ) {
    var desired = desired
    if subject.reference.isClaim, !input.isByOwner,
      desired.at("spec", "resources") != present.at("spec", "resources")
    {
      tolerate(subject, "keeps its present size, because a volume cannot shrink")
      desired.set(present.at("spec", "resources"), at: "spec", "resources")
    }
    if let fields = input.immutableFields[subject.reference] {
      let object = ThreeWayMerge(base: present, target: desired, current: current).result
      return replace(subject, current, with: object, because: "\(Self.list(fields)) cannot change")
    }
    let step = step(subject, .update(uid: current.meta.uid, from: present, to: desired))
    // An interrupted run may have written the fields without returning them to their managers.
    guard desired != present || FieldOwnership.restoring(step.managers, in: current) != nil else {
      return
    }
    plan.steps.append(step)
  }

  private mutating func replace(
    _ subject: RevertSubject, _ current: JSONValue, with object: JSONValue, because cause: String
  ) {
    let resource = subject.reference.resource
    if Self.irreplaceable.contains(resource) {
      return skip(subject, "\(cause), and deleting the object would destroy what it holds")
    }
    if FinishedWork.result(of: current, resource: resource) != nil || hasFinished(subject) {
      return skip(subject, "\(cause), and a replacement would run finished work again")
    }
    if let error = input.rejectedReplacements[subject.reference] {
      return skip(subject, "\(cause), and a fork rejected its replacement: \(error)")
    }
    guard input.overwrites || input.skipsConflicts && isAsWritten(subject) else {
      return conflict(subject, "\(cause); --overwrite deletes the object and creates it again")
    }
    recreate(subject, current, as: object, because: cause)
  }

  private mutating func recreate(
    _ subject: RevertSubject, _ current: JSONValue, as object: JSONValue, because cause: String
  ) {
    let creation = Manifest.creation(of: object, resource: subject.reference.resource)
    plan.steps.append(
      RevertPlan.Step(reference: subject.reference, action: .delete(current), replacement: creation)
    )
    var second = step(subject, .create(creation))
    second.isReplacement = true
    plan.steps.append(second)
    note(subject, "is replaced, because \(cause)")
  }

  /// Whether an autoscaler that existed at the target sets the replicas of `workload`.
  private func isAutoscaled(_ workload: JSONValue) -> Bool {
    autoscaled.contains(
      [workload["kind"]?.stringValue ?? "", workload.meta.namespace, workload.meta.name])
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
}
