import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// The pods of all owners of one kind: their events wake the owner's controller, which claims,
/// makes and deletes them through this.
struct OwnedPods: Sendable {
  let kind: PodOwnerKind
  let owners: Informer
  let pods: Informer
  let queue = WorkQueue<ObjectKey>()
  let causes: CauseTracker
  private let context: ControllerContext
  private let pending = NIOLockedValueBox(PendingPods())

  init(_ kind: PodOwnerKind, _ context: ControllerContext) {
    self.kind = kind
    self.context = context
    owners = context.informers.informer(kind.resource)
    pods = context.informers.informer(.pods)
    pods.addIndex(SharedIndex.owner, StandardIndex.ownerUID)
    pods.addIndex(SharedIndex.orphans, SharedIndex.withoutController)
    let selectors = SelectorIndex(owners) { kind.selector(of: $0) }
    causes = CauseTracker(owners: owners)
    let (queue, pending, causes) = (queue, pending, causes)
    let changes = NIOLockedValueBox(PodChanges())
    let starting = kind.gathersPodEvents ? NIOLockedValueBox(StartingPods()) : nil
    owners.addHandler { delta in
      if delta.new == nil { pending.withLockedValue { $0.forget(delta.key) } }
      // Otherwise each status write would be followed at once by the next.
      if starting?.withLockedValue({ $0.contains(podOf: delta.key) }) == true,
        !delta.changesDesiredState
      {
        return queue.wake(
          delta.key, by: delta.revision, withinMilliseconds: StartingPods.gatherMilliseconds)
      }
      queue.add(delta.key, for: delta)
    }
    pods.addHandler { delta in
      let (oldOwner, newOwner) = (kind.owner(of: delta.old), kind.owner(of: delta.new))
      if oldOwner != nil || newOwner != nil {
        changes.withLockedValue { causes.record(delta, from: oldOwner, to: newOwner, kind, &$0) }
      }
      Self.podChanged(
        delta, from: oldOwner, to: newOwner, starting: starting, queue: queue, pending: pending,
        owners: selectors)
    }
  }

  private static func podChanged(
    _ delta: InformerDelta, from oldOwner: ObjectKey?, to newOwner: ObjectKey?,
    starting: NIOLockedValueBox<StartingPods>?, queue: WorkQueue<ObjectKey>,
    pending: NIOLockedValueBox<PendingPods>, owners: SelectorIndex
  ) {
    let object = delta.object
    if let key = newOwner ?? oldOwner {
      let isSettled: Bool = pending.withLockedValue { pending in
        if delta.new != nil, delta.old == nil { pending.created(delta.key.name, for: key) }
        if delta.new == nil || object.meta.isBeingDeleted {
          pending.created(delta.key.name, for: key)
          pending.deleted(uid: object.meta.uid, for: key)
        }
        return pending.isSettled(key, now: MonotonicClock.nowNanoseconds)
      }
      let urgency = starting?.withLockedValue {
        $0.observe(delta, from: oldOwner, to: newOwner, isSettled: isSettled)
      }
      if urgency == .gathered {
        return queue.wake(
          key, by: delta.revision, withinMilliseconds: StartingPods.gatherMilliseconds)
      }
    }
    if let newOwner { queue.wake(newOwner, by: delta.revision) }
    if let oldOwner, oldOwner != newOwner { queue.wake(oldOwner, by: delta.revision) }
    guard newOwner == nil, let pod = delta.new, pod.meta.controllerView == nil,
      !pod.meta.isBeingDeleted
    else { return }
    // An orphan: whoever selects it may adopt it.
    for owner in owners.objects(selecting: pod) { queue.wake(owner.key, by: delta.revision) }
  }

  // MARK: What is there

  /// Whether the informer shows all that was made and deleted for an owner. Ask before reading
  /// its pods.
  func isSettled(_ owner: ObjectKey) -> Bool {
    pending.withLockedValue { $0.isSettled(owner, now: MonotonicClock.nowNanoseconds) }
  }

  /// The pods of an owner, and those that it may adopt, as they were at one moment: one that is
  /// just being adopted or let go is never missed.
  func candidates(for owner: JSONValue) -> (owned: [JSONValue], orphans: [JSONValue]) {
    let uid = owner.meta.uid
    let found = pods.lists(
      (index: SharedIndex.owner, value: uid),
      (index: SharedIndex.orphans, value: SharedIndex.orphanValue(for: owner, kind, in: pods)))
    let namespace = owner.meta.namespace
    let owned = found[0].filter { pod in
      let metadata = pod.meta
      return metadata.controllerView?.uid == uid && metadata.namespace == namespace
    }
    return (owned, found[1])
  }

  // MARK: Claiming

  /// Adopts pods for an owner, and lets go of those that it selects no longer.
  ///
  /// - Parameter mayAdopt: which of the orphans that match are taken.
  /// - Returns: its pods after that, also those that have finished or are being deleted.
  func claim(
    for owner: JSONValue, mayAdopt: (JSONValue) -> Bool = { CoreV1.Pod($0).isActive }
  ) async throws -> [JSONValue] {
    let (owned, orphans) = candidates(for: owner)
    let claims = PodClaims(
      owner: owner, selector: kind.selector(of: owner), owned: owned, orphans: orphans,
      mayAdopt: mayAdopt)
    try await carryOut(claims, for: owner)
    return claims.members
  }

  func carryOut(_ claims: PodClaims, for owner: JSONValue) async throws {
    if !claims.adopt.isEmpty, try await !context.mayAdopt(owner, kind) { return }
    for pod in claims.adopt {
      var metadata: JSONValue = ["ownerReferences": [kind.reference(to: owner).json]]
      if let finalizer = kind.finalizer { metadata["finalizers"] = [.string(finalizer)] }
      var cause = await causes.causes(of: owner).spec
      cause.revision = max(cause.revision, WriteCause(versionOf: pod).revision)
      try await WriteContext.with(cause) { try await patch(pod, metadata) }
    }
    for pod in claims.release {
      var metadata: JSONValue = [
        "ownerReferences": [["$patch": "delete", "uid": .string(owner.meta.uid)]]
      ]
      if let finalizer = kind.finalizer {
        metadata["$deleteFromPrimitiveList/finalizers"] = [.string(finalizer)]
      }
      try await WriteContext.with(WriteCause(versionOf: pod)) { try await patch(pod, metadata) }
    }
  }

  /// Lets pods go: their end was taken account of, or they have lost their owner.
  ///
  /// - Parameter ifUnchanged: who takes a pod over meanwhile needs the finalizer. Then it stays, and
  ///   `APIStatus` of code 409 is thrown.
  func removeFinalizer(from pods: [JSONValue], ifUnchanged: Bool = false) async throws {
    guard let finalizer = kind.finalizer else { return }
    let kept = pods.filter { $0.meta.finalizers.contains(finalizer) }
    try await inGrowingBatches(kept.count, first: 16) { position in
      let pod = kept[position]
      var metadata: JSONValue = ["$deleteFromPrimitiveList/finalizers": [.string(finalizer)]]
      if ifUnchanged { metadata["resourceVersion"] = .string(pod.meta.resourceVersion) }
      let cause = CoreV1.Pod(pod).isActive ? nil : WriteCause(versionOf: pod)
      try await WriteContext.with(cause) { try await patch(pod, metadata) }
    }
  }

  private func patch(_ pod: JSONValue, _ metadata: JSONValue) async throws {
    var metadata = metadata
    metadata["uid"] = .string(pod.meta.uid)
    let patch: JSONValue = ["metadata": metadata]
    _ = try await ignoringNotFound {
      try await context.client.patch(
        .pods, namespace: pod.meta.namespace, name: pod.meta.name, patch: patch,
        type: .strategicMerge, subresource: nil)
    }
  }

  // MARK: Making and deleting

  /// Makes `count` pods; `pod` gives each, with its name. No more of them once the owner or the
  /// namespace is being deleted: they would only go again.
  func create(
    _ count: Int, for owner: JSONValue, _ pod: @escaping @Sendable (Int) -> JSONValue
  ) async throws {
    do {
      try await make(count, for: owner, pod)
    } catch let status as APIStatus where status.saysNamespaceIsTerminating {}
  }

  private func make(
    _ count: Int, for owner: JSONValue, _ pod: @escaping @Sendable (Int) -> JSONValue
  ) async throws {
    guard count > 0 else { return }
    let key = owner.key
    let known = await causes.causes(of: owner)
    let vacancies = kind.hasInterchangeablePods ? known.newestSlots(count) : []
    try await inGrowingBatches(count) { position in
      guard let present = owners[key], present.meta.uid == owner.meta.uid,
        !present.meta.isBeingDeleted
      else { return }
      let pod = pod(position)
      let slot = kind.hasInterchangeablePods ? vacancies.dropFirst(position).first : kind.slot(of: pod)
      let cause = known.cause(of: slot)
      try await WriteContext.with(cause) { try await create(pod, for: owner) }
      if let slot { causes.update(key) { $0.filled(slot, for: cause) } }
    }
  }

  private func create(_ pod: JSONValue, for owner: JSONValue) async throws {
    let (key, name) = (owner.key, pod.meta.name)
    let reference = kind.eventReference(to: owner)
    pending.withLockedValue {
      $0.willCreate(name, for: key, now: MonotonicClock.nowNanoseconds)
    }
    do {
      _ = try await context.client.create(.pods, namespace: key.namespace, object: pod)
      context.recorder.record(
        about: reference, reason: "SuccessfulCreate",
        message: kind.message(.create, name, of: owner))
    } catch {
      pending.withLockedValue { $0.created(name, for: key) }
      if (error as? APIStatus)?.saysNamespaceIsTerminating != true {
        context.recorder.record(
          about: reference, .warning, reason: "FailedCreate",
          message: kind.message(.create, name, of: owner, error: error.apiMessage))
      }
      throw error
    }
  }

  /// - Parameter cause: The cause of the deletions; by default that of each pod's slot.
  func delete(_ pods: [JSONValue], for owner: JSONValue, cause: WriteCause? = nil) async throws {
    guard !pods.isEmpty else { return }
    let known = await causes.causes(of: owner)
    try await inGrowingBatches(pods.count) { position in
      let pod = pods[position]
      try await WriteContext.with(cause ?? known.cause(of: kind.slot(of: pod))) {
        try await delete(pod: pod, for: owner)
      }
    }
  }

  private func delete(pod: JSONValue, for owner: JSONValue) async throws {
    let (key, uid) = (owner.key, pod.meta.uid)
    let reference = kind.eventReference(to: owner)
    pending.withLockedValue {
      $0.willDelete(uid: uid, for: key, now: MonotonicClock.nowNanoseconds)
    }
    do {
      try await context.client.delete(
        .pods, namespace: key.namespace, name: pod.meta.name,
        options: DeleteOptions(preconditionUID: uid))
      context.recorder.record(
        about: reference, reason: "SuccessfulDelete",
        message: kind.message(.delete, pod.meta.name, of: owner))
    } catch {
      pending.withLockedValue { $0.deleted(uid: uid, for: key) }
      if (error as? APIStatus)?.code == 404 { return }
      context.recorder.record(
        about: reference, .warning, reason: "FailedDelete",
        message: kind.message(.delete, pod.meta.name, of: owner, error: error.apiMessage))
      throw error
    }
  }

  // MARK: Status

  /// Writes an owner's status, unless the owner is gone.
  func updateStatus(of owner: JSONValue, to status: JSONValue) async throws {
    var cause = await causes.cause(ofStatus: status, of: owner)
    let field = kind == .daemonSet ? "numberAvailable" : "availableReplicas"
    if let seconds = owner.at("spec", "minReadySeconds")?.intValue, seconds > 0,
      status[field]?.intValue ?? 0 > owner.at("status", field)?.intValue ?? 0
    {
      cause.reason = "a pod has been ready for minReadySeconds (\(seconds) s)"
    }
    try await WriteContext.with(cause) {
      try await context.updateStatusIfPresent(kind.resource, of: owner, to: status)
    }
  }
}

extension APIStatus {
  /// Whether nothing can be made because its namespace is being deleted.
  var saysNamespaceIsTerminating: Bool {
    causes.contains { $0.reason == "NamespaceTerminating" }
  }
}
