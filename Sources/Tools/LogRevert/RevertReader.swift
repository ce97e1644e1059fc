import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory

/// Reads the versions that a revert needs from the history and the live cluster, and plans it.
public struct RevertReader: Sendable {
  /// Bounds the search for the start of a deletion.
  private static let maximumTerminatingVersions: Int = 10_000

  let source: any LogSource
  private let client: any KubernetesClient
  private let overwrites: Bool

  /// - Parameters:
  ///   - source: Should be opened with Secret values. Secrets that stay redacted are skipped.
  ///   - overwrites: Plans to overwrite later changes instead of reporting conflicts.
  public init(source: any LogSource, client: any KubernetesClient, overwrites: Bool) {
    self.source = source
    self.client = client
    self.overwrites = overwrites
  }

  /// Plans to undo the changes of one revision. The deletion of a namespace or CRD includes the
  /// objects that were deleted with it.
  public func plan(undoing changes: [Change]) async throws -> RevertPlan {
    var input = RevertInput()
    var withheld: [String] = []
    var target = changes.first?.event.revision ?? .max
    for change in changes where !change.event.isInternal {
      guard let reference = ObjectReference(key: change.event.key) else { continue }
      let write = try await originalWrite(of: change)
      target = min(target, write.event.revision)
      let current = try await source.lastChange(of: write.event.key, notAfter: .max)?.event
      let written = write.event.object.flatMap { $0.meta.isBeingDeleted ? nil : $0 }
      // A write to an object that was already terminating has no effect left to undo.
      guard write.previous?.object?.meta.isBeingDeleted != true else { continue }
      var subject = Self.subject(reference, target: write.previous, current: current)
      subject.scope = .write(written)
      subject.isWrittenBySystem = write.event.provenance.user.hasPrefix("system:")
      subject.withheldReason = subject.withheldReason ?? Self.withheldReason(of: write.event)
      input.subjects.append(subject)

      guard reference.isContainer, write.previous == nil || written == nil else { continue }
      let query = { (revision: Revision) in
        reference.resource == "namespaces"
          ? ObjectQuery(revision: revision, namespace: reference.name)
          : ObjectQuery(revision: revision, resource: reference.name)
      }
      let present = try await source.allObjects(query(.max))
      withheld = present.withheldResources
      if write.previous == nil {
        input.contents = Self.subjects(targets: [], current: present.objects)
      } else {
        let past = try await source.allObjects(query(write.event.revision - 1))
        input.subjects += Self.subjects(targets: past.objects, current: present.objects)
          .filter { $0.target != nil && $0.reference != reference }
      }
    }
    // The state after the write stands in for the one before it, which may be compacted. They
    // differ only in the subjects.
    return try await plan(input, target: target, withheldResources: withheld)
  }

  /// Plans to give a namespace the objects that it had at `revision`.
  public func plan(restoring namespace: String, to revision: Revision) async throws -> RevertPlan {
    let past = try await source.allObjects(ObjectQuery(revision: revision, namespace: namespace))
    guard !past.objects.isEmpty else {
      throw LogToolError(
        "namespace \(namespace) did not exist at revision \(revision), or you may not read its "
          + "history; `taffrail log list --object namespaces/\(namespace)` shows when it existed")
    }
    let present = try await source.allObjects(ObjectQuery(namespace: namespace))
    let subjects = Self.subjects(targets: past.objects, current: present.objects)
    let own = subjects.first { $0.reference.resource == "namespaces" }
    guard own?.target?.meta.isBeingDeleted != true else {
      throw LogToolError(
        "namespace \(namespace) was already terminating at revision \(revision); choose a time "
          + "before its deletion, which `taffrail log why namespaces/\(namespace)` shows")
    }
    return try await plan(
      RevertInput(subjects: subjects), target: revision, withheldResources: past.withheldResources)
  }

  /// Returns `change`, or, if it removed a terminating object, the write that began the deletion.
  private func originalWrite(of change: Change) async throws -> Change {
    var write = change
    for _ in 0..<Self.maximumTerminatingVersions {
      guard write.event.previousRevision > 0 else { return write }
      guard let previous = write.previous else { break }
      guard change.event.kind == .delete, previous.object?.meta.isBeingDeleted == true else {
        return write
      }
      guard let earlier = try await source.lastChange(of: previous.key, notAfter: previous.revision)
      else { break }
      write = earlier
    }
    throw LogToolError(
      "the version of \(change.event.objectName) before revision \(write.event.revision) is "
        + "compacted or hidden from you; look for it in a backup with `taffrail log serve --backup`"
    )
  }

  /// Adds the facts from the live cluster, and plans.
  private func plan(_ input: RevertInput, target: Revision, withheldResources: [String])
    async throws -> RevertPlan
  {
    var input = input
    input.overwrites = overwrites
    var custom: Set<GroupVersionResource> = []
    var needsServices = false
    for subject in input.subjects {
      guard let target = subject.target else { continue }
      let resource = subject.reference.apiResource(for: target)
      if BuiltInResources.resource(resource) == nil { custom.insert(resource) }
      if resource == .services { needsServices = true }
      if resource == .persistentVolumeClaims {
        let name = ClaimFacts(target).volumeName
        if !name.isEmpty { input.volumes[name] = try await volume(name) }
      }
    }
    for resource in custom {
      let served = try await ServedResources(apiVersion: resource.apiVersion, client: client)
      if !served.resources.contains(where: { $0.resource == resource }) {
        input.unserved.insert(resource)
      }
    }
    if needsServices {
      do {
        input.services = try await client.list(.services, namespace: nil, options: .init()).items
      } catch let error as APIStatus where error.code == 403 {
        // A taken address then shows only when the API server rejects it.
      }
    }
    var plan = RevertPlanner.plan(input)
    plan.withheldResources = withheldResources
    let cluster = try await objects(affectedBy: plan.steps, target: target)
    plan.addCascade(in: cluster)
    if plan.steps.contains(where: { $0.verb == "delete" }) {
      plan.withheldResources = cluster.withheldResources.union(withheldResources).sorted()
    }
    return plan
  }

  /// Returns nil for an absent volume, and `.null` if the caller may not get it.
  func volume(_ name: String) async throws -> JSONValue? {
    do {
      return try await client.get(.persistentVolumes, namespace: nil, name: name)
    } catch let error as APIStatus where error.code == 403 || error.code == 404 {
      return error.code == 403 ? .some(.null) : .none
    }
  }

  private static func subjects(targets: [LoggedEvent], current: [LoggedEvent]) -> [RevertSubject] {
    let byKey = { (events: [LoggedEvent]) in Dictionary(events.map { ($0.key, $0) }) { $1 } }
    let (targets, current) = (byKey(targets), byKey(current))
    return Set(targets.keys).union(current.keys).sorted().compactMap { key in
      ObjectReference(key: key).map { subject($0, target: targets[key], current: current[key]) }
    }
  }

  private static func subject(
    _ reference: ObjectReference, target: LoggedEvent?, current: LoggedEvent?
  ) -> RevertSubject {
    RevertSubject(
      reference: reference, scope: .allChanges, target: target?.object, current: current?.object,
      withheldReason: [target, current].lazy.compactMap { $0.flatMap(withheldReason) }.first)
  }

  private static func withheldReason(of event: LoggedEvent) -> String? {
    if let reason = event.unreadableReason { return "its values cannot be decrypted: \(reason)" }
    guard event.isRedacted else { return nil }
    return "you may not read its past values; that needs the ClusterRole "
      + "taffrail:history-secret-reader and permission to get and list Secrets"
  }
}
