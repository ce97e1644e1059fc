import JSONDocument
import KubernetesClient
import KubernetesCore

/// Empties namespaces that are being deleted, then lets them go.
struct NamespaceController: Sendable {
  private let context: ControllerContext
  private let namespaces: Informer
  private let served: ServedResources
  private let queue = WorkQueue<String>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = NamespaceController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    namespaces = context.informers.informer(.namespaces)
    served = ServedResources(context)
    let queue = queue
    namespaces.addHandler { delta in
      guard let namespace = delta.new, namespace.meta.isBeingDeleted else { return }
      queue.add(delta.key.name, for: delta)
    }
  }

  /// What may stand in a namespace: each kind of stored object once.
  static let contents: [ResourceInfo] = {
    var seen: Set<GroupVersionResource> = []
    return BuiltInResources.all.filter { resource in
      resource.namespaced && resource.verbs.contains("list") && resource.verbs.contains("delete")
        && seen.insert(resource.storageGVR).inserted
    }
  }()

  /// What may stand in a namespace beside what every cluster has. Servers that do not answer are noted:
  /// they may hold something.
  private func otherContents(_ remaining: inout Remaining, asOf revision: UInt64) async
    -> [GroupVersionResource]
  {
    var resources: [ServedResource] = []
    do {
      resources = try await definitions(asOf: revision).compactMap { ServedDefinition($0)?.served }
    } catch {
      remaining.failures.append("\(ServedDefinition.definitions): \(error)")
    }
    for api in served.aggregatedAPIs() {
      do {
        resources += try await served.resources(of: api)
      } catch {
        remaining.undiscovered.append(
          "\(api.group)/\(api.version): \(error.apiMessage)")
      }
    }
    return resources.filter(\.isNamespaced).map(\.resource)
  }

  /// Returns the CRDs from the informer if it has reached `revision`, otherwise from the server.
  private func definitions(asOf revision: UInt64) async throws -> [JSONValue] {
    if served.definitions.observedRevision >= revision { return served.definitions.list() }
    return try await context.client.list(
      ServedDefinition.definitions, namespace: nil, options: ListOptions()
    ).items
  }

  /// What is left of a namespace, by resource; the pods' grace periods say how long they need.
  struct Remaining: Equatable {
    var counts: [String: Int] = [:]
    var finalizers: [String: Int] = [:]
    var failures: [String] = []
    /// Groups whose servers do not say what they have.
    var undiscovered: [String] = []
    var isEmpty: Bool { counts.isEmpty && failures.isEmpty && undiscovered.isEmpty }
  }

  @Sendable private func reconcile(_ name: String) async throws -> Requeue? {
    guard let namespace = namespaces.get(name: name), namespace.meta.isBeingDeleted else {
      return nil
    }
    let finalizers = namespace.at("spec", "finalizers")?.arrayValue ?? []
    guard finalizers.contains("kubernetes") else { return nil }
    let waiting = NamespacePlanner.milliseconds(toLeave: namespace, now: .now)
    guard waiting == 0 || context.options.isFork else { return .after(milliseconds: waiting) }
    let remaining = await empty(name, asOf: UInt64(namespace.meta.resourceVersion) ?? .max)
    let conditions = NamespacePlanner.conditions(
      of: namespace, remaining: remaining, now: Timestamp.now.rfc3339())
    if let conditions {
      var status = namespace["status"] ?? [:]
      status["phase"] = "Terminating"
      status["conditions"] = .array(conditions)
      try await context.updateStatusIfPresent(.namespaces, of: namespace, to: status)
    }
    guard remaining.isEmpty else { return .after(milliseconds: 500) }
    guard
      var fresh = try await ignoringNotFound({
        try await context.client.get(.namespaces, namespace: nil, name: name)
      }), fresh.meta.uid == namespace.meta.uid
    else { return nil }
    let others = (fresh.at("spec", "finalizers")?.arrayValue ?? []).filter { $0 != "kubernetes" }
    fresh.set(.array(others), at: "spec", "finalizers")
    let object = fresh
    _ = try await ignoringNotFound {
      try await context.client.update(
        .namespaces, namespace: nil, name: name, object: object, subresource: "finalize")
    }
    return nil
  }

  /// Deletes what is there and tells what was found. Pods go first: until the last is gone they have
  /// what they run on.
  private func empty(_ namespace: String, asOf revision: UInt64) async -> Remaining {
    var remaining = Remaining()
    await empty(namespace, of: .pods, &remaining)
    guard remaining.isEmpty else { return remaining }
    let contents =
      Self.contents.map(\.gvr).filter { $0 != .pods }
      + (await otherContents(&remaining, asOf: revision))
    for resource in contents { await empty(namespace, of: resource, &remaining) }
    return remaining
  }

  private func empty(
    _ namespace: String, of resource: GroupVersionResource, _ remaining: inout Remaining
  ) async {
    do {
      let list = try await context.client.list(
        resource, namespace: namespace, options: ListOptions())
      guard !list.items.isEmpty else { return }
      remaining.counts["\(resource.resource).\(resource.group)"] = list.items.count
      for finalizer in list.items.flatMap(\.meta.finalizers) {
        remaining.finalizers[finalizer, default: 0] += 1
      }
      let items = list.items.filter { !$0.meta.isBeingDeleted }
      try await inGrowingBatches(items.count, largest: 64) { position in
        let item = items[position]
        _ = try await ignoringNotFound {
          try await context.client.delete(
            resource, namespace: namespace, name: item.meta.name,
            options: DeleteOptions(
              propagationPolicy: "Background", preconditionUID: item.meta.uid))
        }
      }
    } catch let status as APIStatus where status.code == 404 || status.code == 405 {
      // The server does not serve it.
    } catch {
      remaining.failures.append("\(resource): \(error)")
    }
  }
}

/// What a namespace's status says while it is emptied. Pure.
enum NamespacePlanner {
  /// Also upstream's. Whoever deletes a namespace together with what is in it, one after the other as
  /// `kubectl delete -f` does, still finds all of that.
  static let graceMilliseconds: Int64 = 5_000

  /// How long a namespace that is being deleted is left as it is.
  static func milliseconds(toLeave namespace: JSONValue, now: Timestamp) -> Int64 {
    guard let since = namespace.meta.deletionTimestamp else { return 0 }
    return max(0, graceMilliseconds - now.milliseconds(since: since))
  }

  /// Nil: the conditions say so already.
  static func conditions(
    of namespace: JSONValue, remaining: NamespaceController.Remaining, now: String
  ) -> [JSONValue]? {
    let old = namespace.at("status", "conditions")?.arrayValue ?? []
    var new = old
    func set(
      _ type: String, _ isTrue: Bool, _ reason: (String, String), _ message: (String, String)
    ) {
      Conditions.set(
        [
          "type": .string(type), "status": isTrue ? "True" : "False",
          "reason": .string(isTrue ? reason.0 : reason.1),
          "message": .string(isTrue ? message.0 : message.1),
        ], in: &new, now: now)
    }
    let counts = remaining.counts.sorted { $0.key < $1.key }
      .map { "\($0.key) has \($0.value) resource instances" }.joined(separator: ", ")
    let finalizers = remaining.finalizers.sorted { $0.key < $1.key }
      .map { "\($0.key) in \($0.value) resource instances" }.joined(separator: ", ")
    set(
      "NamespaceDeletionDiscoveryFailure", !remaining.undiscovered.isEmpty,
      ("DiscoveryFailed", "ResourcesDiscovered"),
      (
        "Discovery failed for some groups, \(remaining.undiscovered.count) failing: unable to retrieve "
          + "the complete list of server APIs: \(remaining.undiscovered.joined(separator: ", "))",
        "All resources successfully discovered"
      ))
    // Names of groups and versions can't but be readable here; clients expect the word on it.
    set(
      "NamespaceDeletionGroupVersionParsingFailure", false,
      ("GroupVersionParsingFailed", "ParsedGroupVersions"),
      ("", "All legacy kube types successfully parsed"))
    set(
      "NamespaceDeletionContentFailure", !remaining.failures.isEmpty,
      ("ContentDeletionFailed", "ContentDeleted"),
      (
        "Failed to delete all resource types, \(remaining.failures.count) remaining: "
          + remaining.failures.joined(separator: ", "),
        "All content successfully deleted, may be waiting on finalization"
      ))
    set(
      "NamespaceContentRemaining", !remaining.counts.isEmpty,
      ("SomeResourcesRemain", "ContentRemoved"),
      ("Some resources are remaining: \(counts)", "All content successfully removed"))
    set(
      "NamespaceFinalizersRemaining", !remaining.finalizers.isEmpty,
      ("SomeFinalizersRemain", "ContentHasNoFinalizers"),
      (
        "Some content in the namespace has finalizers remaining: \(finalizers)",
        "All content-preserving finalizers finished"
      ))
    return new == old && namespace.at("status", "phase") == "Terminating" ? nil : new
  }
}
