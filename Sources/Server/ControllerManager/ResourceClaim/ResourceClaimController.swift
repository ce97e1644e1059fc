import JSONDocument
import KubernetesClient
import KubernetesCore

/// Makes the claims of devices that pods have templates for, and takes the devices back when no pod uses
/// them any more.
struct ResourceClaimController: Sendable {
  enum Item: Sendable, Hashable {
    case pod(ObjectKey)
    case claim(ObjectKey)
  }

  private let context: ControllerContext
  private let pods: Informer
  private let claims: Informer
  private let templates: Informer
  private let queue = WorkQueue<Item>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = ResourceClaimController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    pods = context.informers.informer(.pods)
    claims = context.informers.informer(.resourceClaims)
    templates = context.informers.informer(.resourceClaimTemplates)
    claims.addIndex(SharedIndex.owner, StandardIndex.ownerUID)
    let queue = queue
    pods.addHandler { delta in
      let entries = delta.object.at("spec", "resourceClaims")?.arrayValue ?? []
      // For devices that it asks for as resources.
      let extended = delta.object.at("status", "extendedResourceClaimStatus")
      guard !entries.isEmpty || extended != nil else { return }
      if delta.new != nil { queue.add(.pod(delta.key), for: delta) }
      guard delta.new.map({ CoreV1.Pod($0).isTerminal }) ?? true else { return }
      let made = delta.object.at("status", "resourceClaimStatuses")?.arrayValue ?? []
      for name in (entries + made + (extended.map { [$0] } ?? [])).compactMap({
        $0["resourceClaimName"]?.stringValue
      }) {
        queue.add(
          .claim(ObjectKey(namespace: delta.key.namespace, name: name)), cause: delta.revision)
      }
    }
    claims.addHandler { delta in
      if delta.new != nil { queue.add(.claim(delta.key), for: delta) }
    }
  }

  @Sendable private func reconcile(_ item: Item) async throws -> Requeue? {
    switch item {
    case .pod(let key): try await makeClaims(key)
    case .claim(let key): try await settle(key)
    }
    return nil
  }

  private func makeClaims(_ key: ObjectKey) async throws {
    guard let pod = pods[key] else { return }
    var made: [JSONValue] = []
    for entry in ResourceClaimPlanner.missing(pod) {
      do {
        let name = try await claim(for: pod, entry)
        made.append(["name": .string(entry.name), "resourceClaimName": .string(name)])
      } catch {
        context.recorder.record(
          about: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod), .warning,
          reason: "FailedResourceClaimCreation",
          message: "PodResourceClaim \(entry.name): \(error.apiMessage)")
        throw error
      }
    }
    guard !made.isEmpty else { return }
    let statuses = JSONValue.array(made)
    _ = try await ignoringNotFound {
      try await context.client.patch(
        .pods, namespace: key.namespace, name: key.name,
        patch: [
          "metadata": ["uid": .string(pod.meta.uid)], "status": ["resourceClaimStatuses": statuses],
        ], type: .strategicMerge, subresource: "status")
    }
  }

  /// The name of the claim that an entry of a pod has, made where there is none.
  private func claim(for pod: JSONValue, _ entry: ResourceClaimPlanner.Entry) async throws
    -> String
  {
    let known = claims.list(index: SharedIndex.owner, value: pod.meta.uid).first {
      $0.meta.annotation(ResourceClaimPlanner.entryAnnotation) == entry.name
        && !$0.meta.isBeingDeleted
    }
    if let known { return known.meta.name }
    let namespace = pod.meta.namespace
    guard let template = templates.get(namespace: namespace, name: entry.template) else {
      var status = APIStatus.notFound(.resourceClaimTemplates, name: entry.template)
      status.message =
        "resource claim template \"\(entry.template)\": resourceclaimtemplate.resource.k8s.io "
        + "\"\(entry.template)\" not found"
      throw status
    }
    // The name is chosen here, so that a second try finds what the first one made.
    var claim = ResourceClaimPlanner.claim(for: pod, entry, template: template)
    let name = NameSuffix.name(
      prefix: claim.meta.generateName,
      seed: PodTemplate.digest([.string(pod.meta.uid), .string(entry.name)], salt: 0))
    claim.set(.string(name), at: "metadata", "name")
    do {
      _ = try await context.client.create(.resourceClaims, namespace: namespace, object: claim)
    } catch let status as APIStatus where status.reason == "AlreadyExists" {
      let found = try await context.client.get(.resourceClaims, namespace: namespace, name: name)
      guard found.meta.controller?.uid == pod.meta.uid else { throw status }
    }
    return name
  }

  private func settle(_ key: ObjectKey) async throws {
    guard let claim = claims[key] else { return }
    // An informer may lag: that a pod is gone only the server may say.
    var users: Set<String> = []
    var names = Set(
      (claim.at("status", "reservedFor")?.arrayValue ?? []).compactMap { $0["name"]?.stringValue })
    if let owner = claim.meta.controller, owner.kind == "Pod" { names.insert(owner.name) }
    for name in names {
      var pod = pods.get(namespace: key.namespace, name: name)
      if pod == nil {
        pod = try await ignoringNotFound {
          try await context.client.get(.pods, namespace: key.namespace, name: name)
        }
      }
      if let pod, !CoreV1.Pod(pod).isTerminal { users.insert(pod.meta.uid) }
    }
    switch ResourceClaimPlanner.step(claim, isUser: { users.contains($1) }) {
    case nil: return
    case .setStatus(let status):
      let settled = try await ignoringNotFound {
        try await context.updateStatus(.resourceClaims, of: claim, to: status)
      }
      if let settled, status["allocation"] == nil { try await release(settled) }
    case .release: try await release(claim)
    case .delete:
      _ = try await ignoringNotFound {
        try await context.client.delete(
          .resourceClaims, namespace: key.namespace, name: key.name,
          options: DeleteOptions(preconditionUID: claim.meta.uid))
      }
    }
  }

  /// Nothing holds a claim any more that has no devices.
  private func release(_ claim: JSONValue) async throws {
    let others = claim.meta.finalizers.filter { $0 != DeviceClaims.finalizer }
    guard others.count < claim.meta.finalizers.count else { return }
    var released = claim
    released.set(.array(others.map { .string($0) }), at: "metadata", "finalizers")
    let object = released
    _ = try await ignoringNotFound {
      try await context.client.update(
        .resourceClaims, namespace: claim.meta.namespace, name: claim.meta.name, object: object)
    }
  }
}
