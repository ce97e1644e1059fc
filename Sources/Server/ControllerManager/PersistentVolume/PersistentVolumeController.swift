import JSONDocument
import KubernetesClient
import KubernetesCore

/// Binds claims to volumes, and says what has become of volumes whose claims are gone.
struct PersistentVolumeController: Sendable {
  enum Item: Sendable, Hashable {
    case claim(ObjectKey)
    case volume(String)
  }

  private static let unbound = "unbound"
  /// Of claims that no controller has bound yet: the class.
  private static let unboundClaims: IndexFunction = { claim in
    claim.meta.annotation(VolumeAnnotation.bindCompleted) == nil
      ? [ClaimFacts(claim).className] : []
  }
  private static let claimed = "claimed"
  /// Of volumes: the claim that they refer to, or nothing.
  private static let claimants: IndexFunction = { volume in
    [VolumeFacts(volume).claimKey?.description ?? ""]
  }

  private static let awaited = "awaited-claims"
  /// Of pods that have no node yet: their claims.
  private static let awaitedClaims: IndexFunction = { pod in
    guard (pod.at("spec", "nodeName")?.stringValue ?? "").isEmpty,
      !StorageProtection.isFinished(pod)
    else { return [] }
    return StorageProtection.claims(of: pod).map {
      ObjectKey(namespace: pod.meta.namespace, name: $0).description
    }
  }

  private let context: ControllerContext
  private let claims: Informer
  private let volumes: Informer
  private let classes: Informer
  private let pods: Informer
  private let queue = WorkQueue<Item>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = PersistentVolumeController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    claims = context.informers.informer(.persistentVolumeClaims)
    volumes = context.informers.informer(.persistentVolumes)
    classes = context.informers.informer(.storageClasses)
    pods = context.informers.informer(.pods)
    pods.addIndex(Self.awaited, Self.awaitedClaims)
    claims.addIndex(Self.unbound, Self.unboundClaims)
    volumes.addIndex(Self.claimed, Self.claimants)
    let (queue, claims) = (queue, claims)
    claims.addHandler { delta in
      queue.add(.claim(delta.key), for: delta)
      let name = ClaimFacts(delta.object).volumeName
      if delta.new == nil, !name.isEmpty { queue.add(.volume(name), cause: delta.revision) }
    }
    volumes.addHandler { delta in
      queue.add(.volume(delta.key.name), for: delta)
      let facts = VolumeFacts(delta.object)
      if let claim = facts.claimKey {
        queue.add(.claim(claim), for: delta)
      } else if delta.new != nil {
        for claim in claims.list(index: Self.unbound, value: facts.className) {
          queue.add(.claim(claim.key), cause: delta.revision)
        }
      }
    }
    classes.addHandler { delta in
      guard delta.new != nil else { return }
      for name in [delta.key.name, ""] {
        for claim in claims.list(index: Self.unbound, value: name) {
          queue.add(.claim(claim.key), cause: delta.revision)
        }
      }
    }
  }

  @Sendable private func reconcile(_ item: Item) async throws -> Requeue? {
    switch item {
    case .claim(let key): return try await reconcile(claim: key)
    case .volume(let name):
      try await reconcile(volume: name)
      return nil
    }
  }

  private func find(_ resource: GroupVersionResource, _ key: ObjectKey) async throws -> JSONValue? {
    try await ignoringNotFound {
      try await context.client.get(
        resource, namespace: key.namespace.isEmpty ? nil : key.namespace, name: key.name)
    }
  }

  // MARK: Claims

  /// How often it is said again what a claim waits for: events are kept for an hour.
  private static let reminderMilliseconds: Int64 = 300_000

  private func reconcile(claim key: ObjectKey) async throws -> Requeue? {
    guard let claim = claims[key] else { return nil }
    let name = ClaimFacts(claim).volumeName
    var named = name.isEmpty ? nil : volumes.get(name: name)
    if named == nil, !name.isEmpty {
      // The informers do not keep step, and a claim that is called lost stays so.
      named = try await find(.persistentVolumes, ObjectKey(namespace: "", name: name))
    }
    let planner = ClaimPlanner(
      claim: claim,
      volumes: name.isEmpty
        ? volumes.list(index: Self.claimed, value: "")
          + volumes.list(index: Self.claimed, value: key.description) : [],
      classes: name.isEmpty ? classes.list() : [], named: named,
      waitingPods: pods.list(index: Self.awaited, value: key.description).map(\.meta.name))
    var present = claim
    var requeue: Requeue?
    for step in planner.steps() {
      switch step {
      case .bind(let volume): try await bind(volume, present)
      case .setPhase(let phase):
        present = try await context.updateStatus(
          .persistentVolumeClaims, of: present,
          to: VolumeBinding.status(of: present, phase: phase))
      case .assignClass(let name):
        present.set(.string(name), at: "spec", "storageClassName")
        present = try await update(.persistentVolumeClaims, present)
      case .askProvisioner(let provisioner):
        for name in [VolumeAnnotation.provisioner, VolumeAnnotation.betaProvisioner] {
          present.set(.string(provisioner), at: "metadata", "annotations", name)
        }
        present = try await update(.persistentVolumeClaims, present)
      case .record(let kind, let reason, let message):
        record("PersistentVolumeClaim", claim, kind, reason, message)
        requeue = .after(milliseconds: Self.reminderMilliseconds)
      }
    }
    return requeue
  }

  /// The volume first: whoever has it has it, and the claim's side can be made good later.
  private func bind(_ volume: JSONValue, _ claim: JSONValue) async throws {
    var bound = VolumeBinding.volume(volume, boundTo: claim)
    if bound != volume { bound = try await update(.persistentVolumes, bound) }
    bound = try await setPhase("Bound", of: bound)
    var owner = VolumeBinding.claim(claim, boundTo: bound)
    if owner != claim { owner = try await update(.persistentVolumeClaims, owner) }
    try await context.updateStatus(
      .persistentVolumeClaims, of: owner, to: VolumeBinding.status(of: owner, boundTo: bound))
  }

  private func update(_ resource: GroupVersionResource, _ object: JSONValue) async throws
    -> JSONValue
  {
    let namespace = object.meta.namespace
    return try await context.client.update(
      resource, namespace: namespace.isEmpty ? nil : namespace, name: object.meta.name,
      object: object)
  }

  // MARK: Volumes

  private func reconcile(volume name: String) async throws {
    guard let volume = volumes.get(name: name) else { return }
    var present = volume
    for step in VolumePlanner(volume: volume, claim: try await claim(of: volume)).steps() {
      switch step {
      case .setPhase(let phase): present = try await setPhase(phase, of: present)
      case .wakeClaim:
        guard let key = VolumeFacts(volume).claimKey else { continue }
        queue.wake(.claim(key), by: await WriteContext.resolve().revision)
      case .unbind:
        present = try await update(.persistentVolumes, VolumeBinding.unbound(present))
        present = try await setPhase("Available", of: present)
      case .fail(let reason, let message):
        present = try await setPhase("Failed", of: present, message: message)
        record("PersistentVolume", volume, .warning, reason, message)
      case .record(let kind, let reason, let message):
        record("PersistentVolume", volume, kind, reason, message)
      }
    }
  }

  /// The claim that a volume is bound to. That it is gone only the server may say: the volume's data
  /// may go with it.
  private func claim(of volume: JSONValue) async throws -> JSONValue? {
    let facts = VolumeFacts(volume)
    guard let key = facts.claimKey, !facts.claimUID.isEmpty else { return nil }
    if let claim = claims[key], claim.meta.uid == facts.claimUID { return claim }
    guard let claim = try await find(.persistentVolumeClaims, key), claim.meta.uid == facts.claimUID
    else { return nil }
    return claim
  }

  /// - Parameter message: why the volume is in this phase.
  private func setPhase(_ phase: String, of volume: JSONValue, message: String? = nil)
    async throws -> JSONValue
  {
    guard VolumeFacts(volume).phase != phase else { return volume }
    var status = volume["status"] ?? [:]
    status["phase"] = .string(phase)
    status["message"] = message.map { .string($0) }
    return try await context.updateStatus(.persistentVolumes, of: volume, to: status)
  }

  private func record(
    _ kind: String, _ object: JSONValue, _ severity: RecordedEvent.Kind, _ reason: String,
    _ message: String
  ) {
    context.recorder.record(
      about: ObjectReference(apiVersion: "v1", kind: kind, object: object), severity,
      reason: reason, message: message)
  }
}
