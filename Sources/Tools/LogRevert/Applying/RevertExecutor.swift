import JSONDocument
import KubernetesClient
import KubernetesCore
import LogHistory

/// Applies a plan through the Kubernetes API, with the permissions of the client's user.
///
/// Each update and delete rereads its object, checks it against the plan, and is conditional on the
/// `resourceVersion` that it read.
public struct RevertExecutor: Sendable {
  public struct Outcome: Sendable {
    /// The number of steps that succeeded.
    public var applied: Int = 0
    /// The steps that the API rejected.
    public var failures: [RevertPlan.Remark] = []
    /// The change since the plan that stopped the revert.
    public var conflict: RevertPlan.Remark?
  }

  private struct Conflict: Error {
    var text: String
  }

  /// The User-Agent that the client must send; it names the field manager of the writes.
  public static let userAgent: String = FieldOwnership.manager

  private static let pollInterval: Duration = .milliseconds(200)
  /// The retries of a write that races with a controller's status updates.
  private static let maximumAttempts: Int = 10
  /// The time that a controller gets to establish a CRD, a quota or the default service account.
  private static let settleTime: Duration = .seconds(15)

  private let client: any KubernetesClient
  private let deletionTimeout: Duration
  private let report: @Sendable (String) -> Void

  /// - Parameters:
  ///   - deletionTimeout: The longest wait for a terminating object that a later step depends on.
  ///   - report: Receives one line per step and per deviation from the plan.
  public init(
    client: any KubernetesClient, deletionTimeout: Duration,
    report: @escaping @Sendable (String) -> Void
  ) {
    self.client = client
    self.deletionTimeout = deletionTimeout
    self.report = report
  }

  /// Applies the steps in order. A rejected step does not stop the others. A conflict does, and so
  /// does an unavailable server or a failure to restore a namespace or CRD, or to protect an object.
  public func apply(_ plan: RevertPlan) async throws -> Outcome {
    precondition(plan.conflicts.isEmpty, "a plan with conflicts must not be applied")
    var outcome = Outcome()
    for step in plan.steps {
      do {
        try await apply(step)
        outcome.applied += 1
        report("\(step.reference) \(step.verb)d")
      } catch let conflict as Conflict {
        outcome.conflict = RevertPlan.Remark(reference: step.reference, text: conflict.text)
        break
      } catch let error as APIStatus {
        outcome.failures.append(RevertPlan.Remark(reference: step.reference, text: error.message))
        if step.isSafeguard { break }
        if error.code == 503 || step.reference.isContainer && step.verb == "create" { break }
      }
    }
    return outcome
  }

  private func apply(_ step: RevertPlan.Step) async throws {
    for (reference, object) in step.awaited { try await awaitDeletion(of: object, reference) }
    switch step.action {
    case .create(let object):
      try await create(step.reference, object)
      try await restoreManagers(step, step.reference.apiResource(for: object))
    case .update(let uid, let old, let new):
      try await update(step.reference, uid: uid, from: old, to: new)
      try await restoreManagers(step, step.reference.apiResource(for: new))
    case .delete(let planned):
      try await delete(step, planned)
      if step.orphansDependents { try await awaitDeletion(of: planned, step.reference) }
    }
  }

  /// A failure is reported and not thrown, because the object itself is restored.
  private func restoreManagers(_ step: RevertPlan.Step, _ resource: GroupVersionResource)
    async throws
  {
    guard !step.managers.isEmpty else { return }
    do {
      try await retryingStaleVersions {
        guard var object = try await get(step.reference, resource),
          let entries = FieldOwnership.restoring(step.managers, in: object)
        else { return }
        object.set(.array(entries), at: "metadata", "managedFields")
        _ = try await client.update(
          resource, namespace: step.reference.namespace, name: object.meta.name, object: object)
      }
    } catch let error as APIStatus {
      report("\(step.reference): its field managers are not restored: \(error.message)")
    }
  }

  private func create(_ reference: ObjectReference, _ object: JSONValue) async throws {
    let resource = reference.apiResource(for: object)
    let object = try await withPresentOwners(object, reference)
    var settling = ContinuousClock.now + Self.settleTime
    while true {
      do {
        _ = try await releasingTakenAddresses(of: object, reference) {
          try await client.create(resource, namespace: reference.namespace, object: $0)
        }
        return
      } catch let error as APIStatus where error.reason == "AlreadyExists" {
        if let existing = try await get(reference, resource) {
          guard existing.meta.isBeingDeleted else {
            return try await complete(existing, with: object, reference)
          }
          try await awaitDeletion(of: existing, reference)
          settling = ContinuousClock.now + Self.settleTime
        } else if ContinuousClock.now > settling {
          throw error
        }
      } catch let error as APIStatus where Self.isSettling(error) && .now < settling {
        try await Task.sleep(for: Self.pollInterval)
      }
    }
  }

  /// Whether a create failed only because a controller has not caught up with an earlier step.
  private static func isSettling(_ error: APIStatus) -> Bool {
    if error.code == 404 { return error.kind != "namespaces" }
    return error.code == 403
      && ["status unknown for quota", "error looking up service account"]
        .contains(where: error.message.contains)
  }

  /// Adds `object` to one that appeared since the plan, such as the default service account.
  private func complete(_ existing: JSONValue, with object: JSONValue, _ reference: ObjectReference)
    async throws
  {
    let present = Manifest.content(of: existing, resource: reference.resource)
    let replacement = Replacement(
      of: Manifest.content(of: object, resource: reference.resource), by: present, reference)
    guard replacement.overwritten.isEmpty else {
      throw Conflict(text: "it was created with other content after the plan was made")
    }
    try await update(reference, uid: existing.meta.uid, from: present, to: replacement.desired)
  }

  private func awaitDeletion(of object: JSONValue, _ reference: ObjectReference) async throws {
    report("\(reference) is terminating; waiting for its deletion")
    let deadline = ContinuousClock.now + deletionTimeout
    while let present = try await get(reference, reference.apiResource(for: object)),
      present.meta.uid == object.meta.uid
    {
      guard ContinuousClock.now < deadline else {
        throw APIStatus(
          code: 504, reason: "Timeout",
          message: "\(reference) is still terminating; `kubectl describe` shows its finalizers and "
            + "conditions, and --timeout waits longer")
      }
      try await Task.sleep(for: Self.pollInterval)
    }
  }

  private func update(
    _ reference: ObjectReference, uid: String?, from old: JSONValue, to new: JSONValue
  ) async throws {
    let resource = reference.apiResource(for: new)
    let changesOwners = old.meta.ownerReferences != new.meta.ownerReferences
    let new = changesOwners ? try await withPresentOwners(new, reference) : new
    try await retryingStaleVersions {
      guard let present = try await get(reference, resource),
        uid == nil || present.meta.uid == uid
      else {
        throw Conflict(text: "it was deleted after the plan was made")
      }
      let merge = ThreeWayMerge(base: old, target: new, current: present)
      guard merge.conflicts.isEmpty else {
        throw Conflict(
          text: "\(RevertPlanner.list(merge.conflicts)) changed after the plan was made")
      }
      _ = try await releasingTakenAddresses(of: merge.result, reference) {
        try await client.update(
          resource, namespace: reference.namespace, name: present.meta.name, object: $0)
      }
    }
  }

  private func delete(_ step: RevertPlan.Step, _ planned: JSONValue) async throws {
    let reference = step.reference
    let resource = reference.apiResource(for: planned)
    let content = { Manifest.content(of: $0, resource: reference.resource) }
    try await retryingStaleVersions {
      guard let present = try await get(reference, resource) else { return }
      let version = present.meta.resourceVersion
      guard present.meta.uid == planned.meta.uid,
        step.isOrphan || version == planned.meta.resourceVersion
          || content(present) == content(planned)
      else { throw Conflict(text: "it changed after the plan was made") }
      try await client.delete(
        resource, namespace: reference.namespace, name: present.meta.name,
        options: DeleteOptions(
          propagationPolicy: step.orphansDependents ? "Orphan" : "Background",
          preconditionUID: present.meta.uid, preconditionResourceVersion: version))
    }
  }

  private func retryingStaleVersions(_ write: () async throws -> Void) async throws {
    for _ in 1..<Self.maximumAttempts {
      do {
        return try await write()
      } catch let error as APIStatus where error.reason == "Conflict" {
        continue
      }
    }
    try await write()
  }

  /// Sends `object`. A Service gives up each address or port that another Service holds now.
  private func releasingTakenAddresses(
    of object: JSONValue, _ reference: ObjectReference,
    _ write: (JSONValue) async throws -> JSONValue
  ) async throws -> JSONValue {
    guard reference.resource == "services" else { return try await write(object) }
    var request = object
    while true {
      do {
        let written = try await write(request)
        let held = ServiceAddresses.held(by: written)
        let lost = ServiceAddresses.held(by: object).filter { !held.contains($0) }
        if !lost.isEmpty {
          report(
            "\(reference): could not get \(lost.joined(separator: ", ")); it has "
              + held.joined(separator: ", "))
        }
        return written
      } catch let error as APIStatus {
        guard let released = ServiceAddresses.releasing(request, after: error) else { throw error }
        request = released
      }
    }
  }

  /// Points owner references at the objects that have the owners' names now. With a stale UID, the
  /// garbage collector would delete the object at once.
  private func withPresentOwners(_ object: JSONValue, _ reference: ObjectReference) async throws
    -> JSONValue
  {
    var owners: [OwnerReference] = []
    for var owner in object.meta.ownerReferences {
      let served = try await ServedResources(apiVersion: owner.apiVersion, client: client)
      if let kind = served.resources.first(where: { $0.kind == owner.kind }),
        let present = try await get(
          ObjectReference(
            resource: kind.resource.description,
            namespace: kind.isNamespaced ? reference.namespace : nil, name: owner.name),
          kind.resource), !present.meta.isBeingDeleted
      {
        owner.uid = present.meta.uid
        owners.append(owner)
      } else {
        report("\(reference): its owner \(owner.kind) \(owner.name) is gone; dropped the reference")
      }
    }
    var object = object
    object.meta.ownerReferences = owners
    return object
  }

  private func get(_ reference: ObjectReference, _ resource: GroupVersionResource) async throws
    -> JSONValue?
  {
    do {
      return try await client.get(
        resource, namespace: reference.namespace, name: reference.name ?? "")
    } catch let error as APIStatus where error.code == 404 {
      return nil
    }
  }
}
