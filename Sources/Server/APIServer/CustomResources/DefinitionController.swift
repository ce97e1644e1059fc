import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import Logging
import Synchronization

/// Accepts the names of definitions, establishes them, tells of them as APIServices, and removes the
/// objects of those that are being deleted.
///
/// Every API server runs one. They come to the same results, and whoever writes first is right: a
/// write holds only if the CRDs that request the same names are unchanged. Only CRDs that a change
/// affects are reconciled.
final class DefinitionController: Sendable {
  let registry: Registry
  private let logger: Logger
  let context: RequestContext
  private let backlog: Mutex<Backlog> = Mutex(Backlog())

  /// Work that does not come from a change to a CRD.
  private struct Backlog {
    var due: CustomResources.Work = CustomResources.Work()
    /// Becomes due when the retry timer fires. The timer runs while this is not empty.
    var delayed: CustomResources.Work = CustomResources.Work()
    /// Whether APIService events were missed, as at the start.
    var needsAllAPIServices: Bool = true
  }

  /// How long until definitions that wait for their objects are looked at again, in nanoseconds.
  private static let retryNanoseconds: UInt64 = 200_000_000

  init(registry: Registry, logger: Logger) {
    self.registry = registry
    self.logger = logger
    context = RequestContext(
      user: UserInfo(name: "system:apiserver", groups: ["system:masters"]),
      agent: "kube-apiserver", fieldManager: "kube-apiserver")
  }

  /// Works until the task is cancelled or the server stops.
  func run() async {
    let services = ChangeSubscription(registry.store, prefixes: [AggregatedAPIs.prefix])
    services.beginWithEvents { [weak self] in self?.observeAPIServices($0) }
    defer { services.stop() }
    for await _ in registry.customResources.changes {
      if Task.isCancelled { return }
      retryLater(await reconcile(takeWork()))
    }
  }

  /// Queues deleted APIServices, which a CRD may still need.
  private func observeAPIServices(_ events: [Event]?) {
    let deleted = (events ?? []).filter { $0.kind == .delete }
    guard events == nil || !deleted.isEmpty else { return }
    backlog.withLock { backlog in
      if events == nil { backlog.needsAllAPIServices = true }
      backlog.due.groupVersions.formUnion(deleted.map { Self.groupVersion(ofAPIService: $0.key) })
    }
    registry.customResources.wake()
  }

  private func takeWork() -> CustomResources.Work {
    let taken = backlog.withLock { backlog in
      let taken = backlog
      backlog.due = CustomResources.Work()
      backlog.needsAllAPIServices = false
      return taken
    }
    var work = taken.due
    if taken.needsAllAPIServices {
      let services = registry.store.current().entries(prefix: AggregatedAPIs.prefix)
      work.groupVersions.formUnion(services.map { Self.groupVersion(ofAPIService: $0.key) })
      work.groupVersions.formUnion(registry.customResources.current().declaredGroupVersions)
    }
    work.formUnion(registry.customResources.takeWork())
    return work
  }

  private func retryLater(_ work: CustomResources.Work) {
    guard !work.isEmpty else { return }
    let needsTimer = backlog.withLock { backlog in
      defer { backlog.delayed.formUnion(work) }
      return backlog.delayed.isEmpty
    }
    guard needsTimer else { return }
    Task {
      try? await Task.sleep(nanoseconds: Self.retryNanoseconds)
      backlog.withLock { backlog in
        let delayed = backlog.delayed
        backlog.due.formUnion(delayed)
        backlog.delayed = CustomResources.Work()
      }
      registry.customResources.wake()
    }
  }

  /// - Returns: The work that must be retried.
  private func reconcile(_ work: CustomResources.Work) async -> CustomResources.Work {
    var remaining = CustomResources.Work()
    for name in work.definitions.sorted() where !Task.isCancelled {
      do throws(APIStatus) {
        if try await !reconcile(definition: name) { remaining.definitions.insert(name) }
      } catch {
        logger.debug("cannot reconcile CRD \(name): \(error)")
        remaining.definitions.insert(name)
      }
    }
    for version in work.groupVersions where !Task.isCancelled {
      do throws(APIStatus) {
        try await reconcileAPIService(of: version)
      } catch {
        logger.debug("cannot reconcile APIService \(version.version).\(version.group): \(error)")
        remaining.groupVersions.insert(version)
      }
    }
    return remaining
  }

  /// - Returns: false if the CRD must be reconciled again.
  func reconcile(definition name: String) async throws(APIStatus) -> Bool {
    guard let (object, revision, step) = plan(name) else { return true }
    guard let entry = registry.store.current().get(CustomResources.key(ofDefinition: name)),
      entry.modRevision == revision
    else { return false }
    try await relocateObjects(of: object)
    if object.meta.isBeingDeleted, object.meta.finalizers.contains(DefinitionPlanner.finalizer) {
      return try await finalize(object, entry)
    }
    switch step {
    case .settled: return true
    case .deferred: return false
    case .write(let status, let rivals):
      var new = object
      new["status"] = status
      let others = rivals.map { Compare(key: CustomResources.key(ofDefinition: $0), revision: $1) }
      return try await write(new, old: object, entry, others: others)
    }
  }

  /// Reads a CRD and its naming step from one state of the catalogue.
  private func plan(_ name: String) -> (JSONValue, Revision, CustomCatalogue.NamingStep)? {
    let catalogue = registry.customResources.current()
    return catalogue.definition(named: name).map {
      ($0.object, $0.revision, catalogue.namingStep(for: name, now: WallClock.now()))
    }
  }

  /// - Returns: false where something changed meanwhile.
  private func write(
    _ new: JSONValue, old: JSONValue, _ entry: Entry, others: [Compare] = [],
    verb: String = "update", subresource: String = "status"
  ) async throws(APIStatus) -> Bool {
    var new = new
    let info = try registry.resource(CustomResources.definitions)
    registry.trackUpdate(
      &new, old: old, sent: nil, info, subresource: subresource, context)
    let encoded = ObjectCodec.encode(new)
    let compares = [Compare(key: entry.key, revision: entry.modRevision)] + others
    let result = try await registry.commit(
      registry.transaction(
        compares: compares,
        mutations: [
          .put(key: entry.key, value: encoded.bytes, revisionOffset: encoded.revisionOffset)
        ], context: context, verb: verb, subresource: subresource))
    if case .committed = result { return true }
    return false
  }

  // MARK: Removal

  /// - Returns: whether the definition is gone.
  private func finalize(_ object: JSONValue, _ entry: Entry) async throws(APIStatus) -> Bool {
    var running = object
    DefinitionPlanner.mark(&running, .running, now: WallClock.now())
    if running != object {
      // What follows is done when this change is seen.
      _ = try await write(running, old: object, entry)
      return false
    }
    let definition = CustomResourceDefinition(object)
    let info = resource(of: definition)
    let prefix = registry.prefix(info, namespace: nil)
    let instances = registry.store.current().entries(prefix: prefix)
    // They go with what they belong to, whoever would mind.
    var context = context
    context.isPartOfAdmitted = true
    for instance in instances {
      let value = try ObjectCodec.parse(instance.value, key: instance.key)
      guard !value.meta.isBeingDeleted else { continue }
      do throws(APIStatus) {
        _ = try await registry.delete(
          info, namespace: info.namespaced ? value.meta.namespace : nil, name: value.meta.name,
          options: DeletionOptions(preconditionUID: value.meta.uid), context: context)
      } catch {
        if error.code != 404, error.code != 409 { throw error }
      }
    }
    guard registry.store.current().entries(prefix: prefix, limit: 1).isEmpty else { return false }
    var done = object
    DefinitionPlanner.mark(&done, .done, now: WallClock.now())
    let finalizers = object.meta.finalizers.filter { $0 != DefinitionPlanner.finalizer }
    done.set(
      finalizers.isEmpty ? nil : .array(finalizers.map { .string($0) }), at: "metadata",
      "finalizers")
    guard finalizers.isEmpty else { return try await write(done, old: object, entry) }
    let result = try await registry.commit(
      registry.transaction(
        compares: [Compare(key: entry.key, revision: entry.modRevision)],
        mutations: [.delete(key: entry.key)], context: context, verb: "delete"))
    if case .committed = result { return true }
    return false
  }

  /// The resource whose objects go; the definition need not be served any more.
  private func resource(of definition: CustomResourceDefinition) -> ResourceInfo {
    let gvr = definition.storageGVR
    return ResourceInfo(
      group: gvr.group, version: gvr.version, resource: gvr.resource, kind: definition.names.kind,
      namespaced: definition.isNamespaced, verbs: ["delete", "list"], storageGVR: gvr)
  }
}
