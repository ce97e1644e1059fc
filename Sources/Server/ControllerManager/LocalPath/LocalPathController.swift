import JSONDocument
import KubernetesClient
import KubernetesCore

/// Makes volumes out of folders on nodes, for claims of the default class and of others that name
/// this provisioner. The folders themselves are made and removed by the nodes' agents.
struct LocalPathController: Sendable {
  enum Item: Sendable, Hashable {
    case storageClass
    case claim(ObjectKey)
    case volume(String)
  }

  private let context: ControllerContext
  private let claims: Informer
  private let volumes: Informer
  private let classes: Informer
  private let nodes: Informer
  private let deployments: Informer
  private let queue = WorkQueue<Item>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = LocalPathController(context)
    return {
      controller.queue.add(.storageClass, cause: 0)
      await context.run(controller.queue, reconcile: controller.reconcile)
    }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    claims = context.informers.informer(.persistentVolumeClaims)
    volumes = context.informers.informer(.persistentVolumes)
    classes = context.informers.informer(.storageClasses)
    nodes = context.informers.informer(.nodes)
    deployments = context.informers.informer(.deployments)
    deployments.addIndex(RancherLocalPath.provisioner) {
      RancherLocalPath.isRun(by: $0) ? [""] : []
    }
    let queue = queue
    deployments.addHandler { [claims] delta in
      guard let old = delta.old, delta.new?.meta.generation != old.meta.generation,
        RancherLocalPath.isRun(by: old)
      else { return }
      for claim in claims.list() { queue.add(.claim(claim.key), cause: delta.revision) }
    }
    claims.addHandler { delta in
      guard let claim = delta.new, LocalPathPlanner.isAsked(by: claim) else { return }
      queue.add(.claim(delta.key), for: delta)
    }
    volumes.addHandler { delta in
      guard delta.new != nil else { return }
      queue.add(.volume(delta.key.name), cause: delta.revision)
    }
  }

  @Sendable private func reconcile(_ item: Item) async throws -> Requeue? {
    switch item {
    case .storageClass:
      try await WriteContext.with(WriteCause(reason: "the cluster has no StorageClass")) {
        try await makeClass()
      }
    case .claim(let key): return try await reconcile(claim: key)
    case .volume(let name): try await reconcile(volume: name)
    }
    return nil
  }

  /// Creates the default class if the cluster has no StorageClass. Administrators who deleted it in
  /// favor of their own keep their choice.
  private func makeClass() async throws {
    guard classes.list().isEmpty else { return }
    do {
      _ = try await context.client.create(
        .storageClasses, namespace: nil, object: LocalPathPlanner.storageClass)
    } catch let status as APIStatus where status.reason == "AlreadyExists" {}
  }

  // MARK: Making

  private func reconcile(claim key: ObjectKey) async throws -> Requeue? {
    guard let claim = claims[key], LocalPathPlanner.isAsked(by: claim),
      volumes.get(name: LocalPathPlanner.volumeName(for: claim)) == nil,
      let storageClass = classes.get(name: ClaimFacts(claim).className)
    else { return nil }
    if claim.meta.annotation(VolumeAnnotation.provisioner) == RancherLocalPath.provisioner,
      !deployments.list(index: RancherLocalPath.provisioner, value: "").isEmpty
    {
      return nil
    }
    var node: JSONValue?
    if let name = ClaimFacts(claim).selectedNode {
      node = nodes.get(name: name)
      if node == nil {
        node = try await ignoringNotFound {
          try await context.client.get(.nodes, namespace: nil, name: name)
        }
      }
    }
    switch LocalPathPlanner.step(for: claim, storageClass: storageClass, node: node) {
    case nil: return nil
    case .create(let volume):
      do {
        _ = try await context.client.create(.persistentVolumes, namespace: nil, object: volume)
        record(
          claim, .normal, "ProvisioningSucceeded",
          "Successfully provisioned volume \(volume.meta.name)")
      } catch let status as APIStatus where status.reason == "AlreadyExists" {}
      return nil
    case .forgetNode(let name):
      record(
        claim, .warning, "ProvisioningFailed",
        "node \"\(name)\" no longer exists; the scheduler will select another")
      var claim = claim
      claim.set(nil, at: "metadata", "annotations", VolumeAnnotation.selectedNode)
      _ = try await context.client.update(
        .persistentVolumeClaims, namespace: key.namespace, name: key.name, object: claim)
      return nil
    case .refuse(let message):
      record(claim, .warning, "ProvisioningFailed", message)
      return .backingOff
    }
  }

  private func record(
    _ claim: JSONValue, _ kind: RecordedEvent.Kind, _ reason: String, _ message: String
  ) {
    context.recorder.record(
      about: ObjectReference(apiVersion: "v1", kind: "PersistentVolumeClaim", object: claim), kind,
      reason: reason, message: message)
  }

  // MARK: Removing

  /// What a node has to remove stands on the node before the volume goes: a node that is down does
  /// it when it comes back.
  private func reconcile(volume name: String) async throws {
    guard let volume = volumes.get(name: name),
      let step = LocalPathPlanner.step(for: volume, nodes: nodes.list())
    else { return }
    if case .remove(let node) = step {
      if let node {
        _ = try await ignoringNotFound {
          try await context.client.patch(
            .nodes, namespace: nil, name: node,
            patch: ["metadata": ["annotations": ["\(LocalPath.removalPrefix)\(name)": ""]]],
            type: .merge, subresource: nil)
        }
      }
      if !volume.meta.isBeingDeleted {
        _ = try await ignoringNotFound {
          try await context.client.delete(
            .persistentVolumes, namespace: nil, name: name,
            options: DeleteOptions(preconditionUID: volume.meta.uid))
        }
      }
    }
    _ = try await ignoringNotFound {
      var present = try await context.client.get(.persistentVolumes, namespace: nil, name: name)
      let others = present.meta.finalizers.filter { $0 != LocalPath.finalizer }
      present.set(.array(others.map { .string($0) }), at: "metadata", "finalizers")
      _ = try await context.client.update(
        .persistentVolumes, namespace: nil, name: name, object: present)
    }
  }
}
