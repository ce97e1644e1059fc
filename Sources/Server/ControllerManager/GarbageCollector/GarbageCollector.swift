import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Deletes what has lost its owners, and carries out foreground and orphaning deletes.
///
/// Follows the metadata of every resource of the catalogue that can be deleted. That an owner is
/// gone is believed only from the server, never from an informer that may lag.
struct GarbageCollector: Sendable {
  let context: ControllerContext
  private let graph = NIOLockedValueBox(OwnershipGraph())
  private let queue = WorkQueue<String>()
  let informers: [Informer]
  private let served: ServedResources
  /// The names of nodes that are gone and whose leases may be there.
  let lostNodes = WorkQueue<String>()
  /// An element when what is served beside the built-in kinds may have changed.
  private let servedChanges: AsyncStream<Void>
  private let servedChanged: AsyncStream<Void>.Continuation
  private let pending = NIOLockedValueBox(PendingChanges())
  /// Ends once the existing custom resources have informers.
  private let startup: ReconcileScope.Work? = ReconcileScope.current?.beginWork()

  /// The changes that `followServed` has not handled yet.
  private struct PendingChanges {
    /// Resources that a CRD began or ceased to serve.
    var resources: Set<GroupVersionResource> = []
    /// Whether the aggregated APIs must be discovered again.
    var needsDiscovery: Bool = true
  }

  /// How often other servers are asked what they have; upstream's period.
  private static let discoverySeconds = 30

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let collector = GarbageCollector(context)
    return { await collector.run() }
  }

  /// Events and leases change all the time and own nothing. Nodes own leases: see `collectLease`.
  static let resources: [ResourceInfo] = {
    var seen: Set<GroupVersionResource> = []
    return BuiltInResources.all.filter { resource in
      resource.resource != "events" && resource.gvr != .leases
        && ["list", "watch", "delete"].allSatisfy(resource.verbs.contains)
        && seen.insert(resource.storageGVR).inserted
    }
  }()

  private init(_ context: ControllerContext) {
    self.context = context
    let (graph, queue) = (graph, queue)
    informers = Self.resources.map { resource in
      let shared = context.informers.existing(resource.gvr)
      let informer = shared ?? Self.metadataInformer(of: resource.gvr, context)
      if shared == nil { context.informers.include(informer) }
      Self.follow(informer, graph: graph, queue: queue)
      return informer
    }
    let lostNodes = lostNodes
    informers.first { $0.resource == .nodes }?.addHandler { delta in
      if delta.new == nil { lostNodes.add(delta.key.name, cause: delta.revision) }
    }
    served = ServedResources(context)
    let (changes, continuation) = AsyncStream<Void>.makeStream(
      bufferingPolicy: .bufferingNewest(1))
    (servedChanges, servedChanged) = (changes, continuation)
    let pending = pending
    served.definitions.addHandler { delta in
      let resources = [delta.old, delta.new].map { $0.flatMap(ServedDefinition.init)?.resource }
      guard resources[0] != resources[1] else { return }
      pending.withLockedValue { $0.resources.formUnion(resources.compactMap { $0 }) }
      continuation.yield()
    }
    served.services.addHandler { delta in
      guard !AggregatedAPI.all([delta.old, delta.new].compactMap { $0 }).isEmpty else { return }
      pending.withLockedValue { $0.needsDiscovery = true }
      continuation.yield()
    }
    continuation.yield()
  }

  private static func metadataInformer(
    of resource: GroupVersionResource, _ context: ControllerContext
  ) -> Informer {
    // Metadata only: the graph needs no more.
    Informer(client: context.client, resource: resource) { object in
      var metadata: JSONValue = [:]
      for key in [
        "namespace", "name", "uid", "resourceVersion", "ownerReferences", "finalizers",
        "deletionTimestamp",
      ] {
        metadata[key] = object.at("metadata", key)
      }
      return ["metadata": metadata]
    }
  }

  private static func follow(
    _ informer: Informer, graph: NIOLockedValueBox<OwnershipGraph>, queue: WorkQueue<String>
  ) {
    let resource = informer.resource
    informer.addHandler { delta in
      graph.withLockedValue { graph in
        let affected =
          delta.new.map { graph.observe($0, of: resource, revision: delta.revision) }
          ?? graph.remove(delta.object.meta.uid)
        // Under the lock, so that `readGraph` never shows a change before its event is queued.
        for uid in affected { queue.add(uid, for: delta) }
      }
    }
  }

  /// Reads the graph, and reports the read to the running reconcile.
  private func readGraph<Result>(_ body: (OwnershipGraph) -> Result) -> Result {
    graph.withLockedValue { graph in
      Reconciliation.current?.didReadHandlerState()
      return body(graph)
    }
  }

  /// Follows the objects of definitions and of other servers as long as they are served.
  private func followServed() async {
    var followed: [GroupVersionResource: (informer: Informer, task: Task<Void, Never>)] = [:]
    var aggregated: Set<GroupVersionResource> = []
    for await _ in servedChanges {
      var changes = pending.withLockedValue { pending in
        defer { pending = PendingChanges(needsDiscovery: false) }
        return pending
      }
      if changes.needsDiscovery {
        let discovered = await aggregatedResources(previous: aggregated)
        changes.resources.formUnion(discovered.symmetricDifference(aggregated))
        aggregated = discovered
      }
      for resource in changes.resources {
        let isServed =
          aggregated.contains(resource) || served.defined(resource)?.resource == resource
        if isServed, followed[resource] == nil {
          let informer = Self.metadataInformer(of: resource, context)
          Self.follow(informer, graph: graph, queue: queue)
          followed[resource] = (informer, Task { await informer.run() })
        } else if !isServed, let (informer, task) = followed.removeValue(forKey: resource) {
          task.cancel()
          await informer.waitForHandlers()
          let uids = informer.list().map(\.meta.uid)
          let affected = graph.withLockedValue { $0.remove(uids, of: resource) }
          for uid in affected { queue.add(uid, cause: 0) }
        }
      }
      startup?.end()
      if Task.isCancelled { break }
    }
    for (_, task) in followed.values { task.cancel() }
  }

  /// Discovers the resources of aggregated APIs. An unreachable API keeps its previous resources.
  private func aggregatedResources(previous: Set<GroupVersionResource>) async
    -> Set<GroupVersionResource>
  {
    var resources: Set<GroupVersionResource> = []
    for api in served.aggregatedAPIs() {
      do {
        resources.formUnion(try await served.resources(of: api).map(\.resource))
      } catch {
        resources.formUnion(previous.filter { $0.group == api.group })
      }
    }
    return resources
  }

  private func lookForServed() async {
    while (try? await Task.sleep(for: .seconds(Self.discoverySeconds))) != nil {
      pending.withLockedValue { $0.needsDiscovery = true }
      servedChanged.yield()
    }
  }

  private func run() async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await followServed() }
      group.addTask { await lookForServed() }
      group.addTask {
        // Before all kinds are listed, an owner may seem to have no dependents.
        for informer in informers {
          guard (try? await informer.waitForSync()) != nil else { return }
        }
        await context.run(queue, workers: 2 * context.options.workers, reconcile: reconcile)
      }
      group.addTask { await context.run(lostNodes, workers: 1, reconcile: collectLease) }
      group.addTask { await findLostNodes() }
    }
  }

  @Sendable private func reconcile(_ uid: String) async throws -> Requeue? {
    let (found, dependents, foreign) = readGraph { graph in
      let node = graph.nodes[uid]
      return (node, graph.dependents(of: uid), node.map(graph.foreignOwners) ?? [])
    }
    guard let node = found else { return nil }
    var owners: [String: GarbagePlanner.OwnerState] = [:]
    if !node.key.namespace.isEmpty, let owner = foreign.first { report(owner, of: node) }
    let isStaying = try await hasInvalidOwner(node)
    for owner in node.owners where !isStaying {
      owners[owner.uid] = try await state(of: owner, namespace: node.key.namespace)
    }
    for action in GarbagePlanner.plan(node, owners: owners, dependents: dependents) {
      try await carryOut(action, on: node)
    }
    return nil
  }

  /// An object without a namespace can't be owned by one that has one, whatever it says: it stays.
  private func hasInvalidOwner(_ node: OwnershipGraph.Node) async throws -> Bool {
    guard node.key.namespace.isEmpty else { return false }
    for owner in node.owners where try await served.find(owner)?.isNamespaced == true {
      report(owner, of: node)
      return true
    }
    return false
  }

  private func report(_ owner: OwnerReference, of node: OwnershipGraph.Node) {
    let kind =
      BuiltInResources.resource(node.resource)?.kind
      ?? served.defined(node.resource)?.kind
    guard let kind else { return }
    context.recorder.record(
      about: ObjectReference(
        apiVersion: node.resource.apiVersion, kind: kind, namespace: node.key.namespace,
        name: node.key.name, uid: node.uid),
      .warning, reason: "OwnerRefInvalidNamespace",
      message: "ownerRef [\(owner.apiVersion)/\(owner.kind), namespace: \(node.key.namespace), "
        + "name: \(owner.name), uid: \(owner.uid)] does not exist in namespace "
        + "\"\(node.key.namespace)\"")
  }

  func state(of owner: OwnerReference, namespace: String) async throws
    -> GarbagePlanner.OwnerState
  {
    let (known, isReleased) = readGraph {
      ($0.nodes[owner.uid], $0.hasReleased(dependentsOf: owner.uid))
    }
    if isReleased { return .released }
    if let known, known.isMeant(by: owner, in: namespace) {
      return known.deletesDependents ? .waiting : .solid
    }
    // Of a kind that is not known nothing is known.
    guard let target = try await served.find(owner) else { return .solid }
    let found = try await ignoringNotFound {
      try await context.client.get(
        target.resource, namespace: target.isNamespaced ? namespace : nil, name: owner.name)
    }
    guard let found, found.meta.uid == owner.uid else { return .absent }
    let isWaiting =
      found.meta.isBeingDeleted
      && found.meta.finalizers.contains(OwnershipGraph.foregroundFinalizer)
    return isWaiting ? .waiting : .solid
  }

  private func namespace(_ node: OwnershipGraph.Node) -> String? {
    node.key.namespace.isEmpty ? nil : node.key.namespace
  }

  private func carryOut(_ action: GarbagePlanner.Action, on node: OwnershipGraph.Node) async throws
  {
    switch action {
    case .visit(let uids):
      let cause = await WriteContext.resolve().revision
      for uid in uids { queue.add(uid, cause: cause) }
    case .delete(let policy):
      _ = try await ignoringNotFound {
        try await context.client.delete(
          node.resource, namespace: namespace(node), name: node.key.name,
          // Only as it was judged: it may have another owner by now. Then it is judged again.
          options: DeleteOptions(
            propagationPolicy: policy, preconditionUID: node.uid,
            preconditionResourceVersion: node.revision > 0 ? String(node.revision) : nil))
      }
    case .removeOwners(let uids): try await removeOwners(uids, of: node)
    case .unblockOwners:
      try await change(node, "ownerReferences") { references in
        references.map { reference in
          var reference = reference
          reference["blockOwnerDeletion"] = nil
          return reference
        }
      }
    case .removeFinalizer(let finalizer): try await removeFinalizer(finalizer, of: node)
    case .orphan(let dependents):
      graph.withLockedValue { $0.release(dependentsOf: node.uid) }
      for dependent in dependents { try await removeOwners([node.uid], of: dependent) }
      try await removeFinalizer(OwnershipGraph.orphanFinalizer, of: node)
    }
  }

  /// Reads the object first: a list in a merge patch replaces the whole list.
  private func change(
    _ node: OwnershipGraph.Node, _ key: String, _ body: ([JSONValue]) -> [JSONValue]
  ) async throws {
    let found = try await ignoringNotFound {
      try await context.client.get(
        node.resource, namespace: namespace(node), name: node.key.name)
    }
    guard let found, found.meta.uid == node.uid else { return }
    let old = found.at("metadata", key)?.arrayValue ?? []
    let new = body(old)
    guard new != old else { return }
    let patch: JSONValue = [
      "metadata": [
        "resourceVersion": .string(found.meta.resourceVersion),
        key: new.isEmpty ? .null : .array(new),
      ]
    ]
    _ = try await ignoringNotFound {
      try await context.client.patch(
        node.resource, namespace: namespace(node), name: node.key.name, patch: patch,
        type: .merge, subresource: nil)
    }
  }

  private func removeOwners(_ uids: [String], of node: OwnershipGraph.Node) async throws {
    try await change(node, "ownerReferences") { references in
      references.filter { !uids.contains($0["uid"]?.stringValue ?? "") }
    }
  }

  private func removeFinalizer(_ finalizer: String, of node: OwnershipGraph.Node) async throws {
    try await change(node, "finalizers") { finalizers in
      finalizers.filter { $0.stringValue != finalizer }
    }
  }
}
