import ChangeOwners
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
    /// The change since the plan that stopped the revert.
    public var conflict: RevertPlan.Remark?
    var rejected: [Rejection] = []

    /// Whether a step failed only because the server was unavailable.
    package var wasUnavailable: Bool { rejected.contains { $0.status.code == 503 } }
    /// The steps that the API rejected.
    public var failures: [RevertPlan.Remark] { rejected.map(\.remark) }
  }

  struct Rejection: Sendable {
    var step: RevertPlan.Step
    var status: APIStatus

    var isTimeout: Bool { status.code == 504 }
    var remark: RevertPlan.Remark {
      RevertPlan.Remark(reference: step.reference, text: status.text(for: step))
    }
  }

  private struct Conflict: Error {
    var text: String
  }

  /// The User-Agent that the client must send; it names the field manager of the writes.
  public static let userAgent: String = FieldOwnership.manager

  private static let claimProtection: String = "kubernetes.io/pvc-protection"
  /// The retries of a write that races with a controller's status updates.
  private static let maximumAttempts: Int = 10
  /// The time that a controller gets to establish a CRD, a quota or the default service account.
  private static let settleTime: Duration = .seconds(15)

  private let client: any KubernetesClient
  let waiting: Waiting
  let report: @Sendable (String) -> Void

  /// - Parameters:
  ///   - deletionTimeout: The longest wait for a terminating object or for the binding of a claim.
  ///   - report: Receives one line per step and per deviation from the plan.
  public init(
    client: any KubernetesClient, deletionTimeout: Duration,
    report: @escaping @Sendable (String) -> Void
  ) {
    self.init(client: client, waiting: .polling(deletionTimeout), report: report)
  }

  init(client: any KubernetesClient, waiting: Waiting, report: @escaping @Sendable (String) -> Void)
  {
    self.client = client
    self.waiting = waiting
    self.report = report
  }

  /// Applies the steps in order. A rejected step does not stop the others. A conflict does, and so
  /// does an unavailable server or a failure to restore a namespace or CRD, or to protect an object.
  public func apply(_ plan: RevertPlan) async throws -> Outcome {
    precondition(plan.conflicts.isEmpty, "a plan with conflicts must not be applied")
    var outcome = Outcome()
    var failed: Set<ObjectReference> = []
    for step in plan.steps {
      guard failed.isDisjoint(with: [step.reference, step.prerequisite ?? step.reference]) else {
        continue
      }
      do {
        try await apply(step)
        outcome.applied += 1
        report("\(step.reference) \(step.verb)d")
      } catch let conflict as Conflict {
        outcome.conflict = RevertPlan.Remark(reference: step.reference, text: conflict.text)
        return outcome
      } catch let error as APIStatus {
        outcome.rejected.append(Rejection(step: step, status: error))
        failed.formUnion([step.reference, step.prerequisite ?? step.reference])
        if step.isSafeguard || error.code == 503 { return outcome }
        if step.reference.isContainer && step.verb == "create" { return outcome }
      }
    }
    try await awaitCompletion(of: plan, except: failed)
    return outcome
  }

  private func apply(_ step: RevertPlan.Step) async throws {
    for (reference, object) in step.awaited { try await awaitDeletion(of: object, reference) }
    if step.awaitsBinding, let claim = step.prerequisite { try await awaitBinding(of: claim) }
    switch step.action {
    case .create(let object):
      try await create(step, object)
      try await restoreManagers(step, step.reference.apiResource(for: object))
    case .update(let uid, let old, let new):
      if old != new { try await update(step.reference, uid: uid, from: old, to: new) }
      try await restoreManagers(step, step.reference.apiResource(for: new))
    case .adopt(let resource, let owners):
      try await adopt(step.reference, resource, by: owners)
      try await restoreManagers(step, resource)
    case .delete(let planned):
      if let object = step.replacement { try await checkCreation(of: object, step.reference) }
      try await delete(step, planned)
      if step.orphansDependents { try await awaitDeletion(of: planned, step.reference) }
    }
  }

  /// Whether the API would accept the result of an update step as a new object.
  func isValidAsNewObject(_ step: RevertPlan.Step) async throws -> Bool {
    guard case .update(_, let old, let new) = step.action,
      let present = try await get(step.reference, step.reference.apiResource(for: new))
    else { return false }
    let merged = ThreeWayMerge(base: old, target: new, current: present).result
    do {
      try await checkCreation(
        of: Manifest.creation(of: merged, resource: step.reference.resource), step.reference)
      return true
    } catch is APIStatus {
      return false
    }
  }

  /// Throws unless only the object that has its name prevents the creation of `object`. The server
  /// notices that last, after authorization, admission and validation.
  private func checkCreation(of object: JSONValue, _ reference: ObjectReference) async throws {
    do {
      _ = try await client.create(
        reference.apiResource(for: object), namespace: reference.namespace, object: object)
    } catch let error as APIStatus {
      // The old object also holds its addresses and its share of a quota.
      guard
        error.reason == "AlreadyExists" || error.message.contains("exceeded quota")
          || reference.resource == "services"
            && ServiceAddresses.releasing(object, after: error) != nil
      else { throw error }
    }
  }

  /// A failure is reported and not thrown, because the object itself is restored.
  private func restoreManagers(_ step: RevertPlan.Step, _ resource: GroupVersionResource)
    async throws
  {
    guard !step.managers.isEmpty else { return }
    do {
      try await retryingStaleVersions {
        guard let present = try await get(step.reference, resource),
          let entries = FieldOwnership.restoring(step.managers, in: present)
        else { return }
        var object = present
        object.set(.array(entries), at: "metadata", "managedFields")
        try await client.replace(
          present, with: object, as: resource, namespace: step.reference.namespace)
      }
    } catch let error as APIStatus {
      report("\(step.reference): its field managers are not restored: \(error.text(for: step))")
    }
  }

  private func create(_ step: RevertPlan.Step, _ object: JSONValue) async throws {
    let (reference, resource) = (step.reference, step.reference.apiResource(for: object))
    let object = try await withPresentOwners(object, reference)
    var rejection: APIStatus?
    let isCreated = try await waiting.until(limit: Self.settleTime) {
      do {
        _ = try await releasingTakenAddresses(of: object, reference) {
          try await client.create(resource, namespace: reference.namespace, object: $0)
        }
        return true
      } catch let error as APIStatus
        where error.reason == "AlreadyExists" || Self.isSettling(error, of: step)
      {
        rejection = error
        guard error.reason == "AlreadyExists", let existing = try await get(reference, resource)
        else { return false }
        if existing.meta.isBeingDeleted {
          if step.removesProtection { try await removeProtection(of: existing, reference) }
          try await awaitDeletion(of: existing, reference)
          try await create(step, object)
        } else {
          try await complete(existing, with: object, reference)
        }
        return true
      }
    }
    if !isCreated, let rejection { throw rejection }
  }

  /// Lets a terminating claim disappear. Its pods keep their mounts, and its volume is retained.
  private func removeProtection(of claim: JSONValue, _ reference: ObjectReference) async throws {
    try await retryingStaleVersions {
      guard var present = try await get(reference, .persistentVolumeClaims),
        present.meta.uid == claim.meta.uid
      else { return }
      present.meta.finalizers.removeAll { $0 == Self.claimProtection }
      _ = try await client.update(
        .persistentVolumeClaims, namespace: reference.namespace, name: present.meta.name,
        object: present)
    }
  }

  private func adopt(
    _ reference: ObjectReference, _ resource: GroupVersionResource, by owners: [OwnerReference]
  ) async throws {
    let owners = try await present(owners, of: reference)
    try await retryingStaleVersions {
      guard var object = try await get(reference, resource) else {
        throw Conflict(text: "it was deleted after the plan was made")
      }
      object.meta.ownerReferences =
        object.meta.ownerReferences.filter { !owners.contains(where: $0.hasName) } + owners
      _ = try await client.update(
        resource, namespace: reference.namespace, name: object.meta.name, object: object)
    }
  }

  /// Whether a create failed only because a controller has not caught up with an earlier step.
  private static func isSettling(_ error: APIStatus, of step: RevertPlan.Step) -> Bool {
    if step.isReplacement, error.message.contains("exceeded quota") { return true }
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
      if Regeneration.isRecreated(existing, reference) {
        return report("\(reference): its controller has created it meanwhile; left as it is")
      }
      throw Conflict(text: "it was created with other content after the plan was made")
    }
    try await update(reference, uid: existing.meta.uid, from: present, to: replacement.desired)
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
        try await client.replace(present, with: $0, as: resource, namespace: reference.namespace)
      }
    }
  }

  private func delete(_ step: RevertPlan.Step, _ planned: JSONValue) async throws {
    let reference = step.reference
    let resource = reference.apiResource(for: planned)
    let content = { Manifest.content(of: $0, resource: reference.resource) }
    func delete(version: String) async throws {
      try await client.delete(
        resource, namespace: reference.namespace, name: planned.meta.name,
        options: DeleteOptions(
          propagationPolicy: step.orphansDependents ? "Orphan" : "Background",
          preconditionUID: planned.meta.uid, preconditionResourceVersion: version))
    }
    if let version = step.requiredVersion {
      do { try await delete(version: version) } catch let error as APIStatus
        where [404, 409].contains(error.code)
      {
        if error.code == 409 { throw Conflict(text: "it changed after the plan was made") }
      }
      return
    }
    try await retryingStaleVersions {
      guard let present = try await get(reference, resource) else { return }
      let version = present.meta.resourceVersion
      guard present.meta.uid == planned.meta.uid,
        step.isOrphan || version == planned.meta.resourceVersion
          || content(present) == content(planned)
      else { throw Conflict(text: "it changed after the plan was made") }
      try await delete(version: version)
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
    var object = object
    object.meta.ownerReferences = try await present(object.meta.ownerReferences, of: reference)
    return object
  }

  private func present(_ former: [OwnerReference], of reference: ObjectReference) async throws
    -> [OwnerReference]
  {
    var owners: [OwnerReference] = []
    for var owner in former {
      let served = try await ServedResources(apiVersion: owner.apiVersion, client: client)
      if let kind = served.resources.first(where: { $0.kind == owner.kind }),
        let present = try await get(
          ObjectReference(
            resource: kind.resource.description,
            namespace: kind.isNamespaced ? reference.namespace : nil, name: owner.name),
          kind.resource), !present.meta.isBeingDeleted
      {
        owner.uid = present.meta.uid
        if Regeneration.mayOwn(present, reference) { owners.append(owner) }
      } else {
        report("\(reference): its owner \(owner.kind) \(owner.name) is gone; dropped the reference")
      }
    }
    return owners
  }

  func get(_ reference: ObjectReference, _ resource: GroupVersionResource) async throws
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

extension APIStatus {
  /// The message, without the values of a Secret.
  fileprivate func text(for step: RevertPlan.Step) -> String {
    redacted(group: "", resource: step.reference.resource).message
  }
}
