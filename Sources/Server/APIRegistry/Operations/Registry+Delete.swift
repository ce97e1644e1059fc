import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// What a deletion came to.
public struct DeletionResult: Sendable {
  /// The object is gone; otherwise it waits for its grace period or its finalizers.
  public var isGone: Bool
  public var object: StoredObject
}

extension Registry {
  /// Deletes an object: at once, or after its grace period and its finalizers.
  public func delete(
    _ info: ResourceInfo, namespace: String?, name: String, options: DeletionOptions = .init(),
    context: RequestContext
  ) async throws(APIStatus) -> DeletionResult {
    try info.strategy.checkDeletion(ofName: name, info)
    return try await delete(
      info, namespace: namespace, name: name, options: options, context: context,
      isOfCollection: false)
  }

  private func delete(
    _ info: ResourceInfo, namespace: String?, name: String, options asked: DeletionOptions,
    context: RequestContext, isOfCollection: Bool
  ) async throws(APIStatus) -> DeletionResult {
    let subject = AdmissionSubject(
      .delete, info, name: isOfCollection ? "" : name, namespace: namespace,
      options: asked.object(isDryRun: context.dryRun))
    var options = asked
    if let orphan = asked.orphanDependents {
      options.propagationPolicy = orphan ? "Orphan" : "Background"
    }
    let strategy = info.strategy
    if let warning = strategy.deletionWarning(options) { context.warnings.add(warning) }
    let key = key(info, namespace: namespace, name: name)
    var failure: APIStatus = .conflict(info.gvr, name: name, APIStatus.modified)
    for attempt in 0..<8 {
      if attempt > 0 { try await barrier() }
      guard let entry = try await entry(key) else { throw .notFound(info.gvr, name: name) }
      do throws(APIStatus) {
        let result = try await deleteOnce(
          info, strategy, entry: entry, options: options, subject, context)
        let wrote = result.isGone || result.object.revision != entry.modRevision
        if !wrote, attempt == 0, try await isBehind(entry) { continue }
        return result
      } catch {
        if attempt == 0, try await isBehind(entry) { continue }
        let isStale = error.code == 409 && error.message.hasSuffix(APIStatus.modified)
        guard isStale, options.preconditionResourceVersion == nil else { throw error }
        failure = error
      }
    }
    throw failure
  }

  private func deleteOnce(
    _ info: ResourceInfo, _ strategy: any ResourceStrategy, entry: Entry, options: DeletionOptions,
    _ subject: AdmissionSubject, _ context: RequestContext
  ) async throws(APIStatus) -> DeletionResult {
    let old = try ObjectCodec.parse(entry.value, key: entry.key)
    let traits = strategy.traits
    try checkPreconditions(options, old, info, traits)
    // What can't be shown in the version that is asked for stays: its answer could not tell what became
    // of it.
    if info.custom?.conversion != nil { _ = try await shown(StoredObject(entry), info) }
    let grace = strategy.gracePeriod(of: old, options)
    if !context.isPartOfAdmitted {
      var subject = subject
      if let grace { subject.options?["gracePeriodSeconds"] = .int(grace) }
      if traits.contains(.deletesByUID) {
        subject.options?.set(.string(old.meta.uid), at: "preconditions", "uid")
      }
      try await admitDeletion(of: old, subject, context)
    }
    let deletion = Deletion(
      traits: traits, propagationPolicy: options.propagationPolicy, gracePeriod: grace,
      now: WallClock.seconds())
    let new = strategy.markDeleted(old, deletion)
    if !Self.isRemovable(new, strategy) {
      if new == old {
        return DeletionResult(
          isGone: false, object: try await shown(StoredObject(entry), info))
      }
      var plan = WritePlan(
        key: entry.key, object: new,
        compares: [Compare(key: entry.key, revision: entry.modRevision)],
        mutations: strategy.mutations(onMarking: old), verb: "delete")
      let stored = try await commit(&plan, info, allocator: strategy.allocator, old: old, context)
      return DeletionResult(isGone: false, object: try await shown(stored, info))
    }
    let gone = try await remove(
      info, entry: entry, object: grace == nil ? old : new, old: old, verb: "delete",
      subresource: "", context: context)
    return DeletionResult(isGone: true, object: gone)
  }

  /// Whether nothing delays the removal of an object that is being deleted.
  static func isRemovable(_ object: JSONValue, _ strategy: any ResourceStrategy) -> Bool {
    object.meta.finalizers.isEmpty && !strategy.delaysRemoval(of: object)
      && (object.at("metadata", "deletionGracePeriodSeconds")?.intValue ?? 0) <= 0
  }

  private func checkPreconditions(
    _ options: DeletionOptions, _ old: JSONValue, _ info: ResourceInfo, _ traits: ResourceTraits
  ) throws(APIStatus) {
    func conflict(_ what: String, asked: String, found: String, _ message: String) -> APIStatus {
      guard !traits.contains(.deletesByUID) else {
        return .conflict(
          info.gvr, name: old.meta.name,
          "Precondition failed: \(what) in precondition: \(asked), \(what) in object meta: \(found)"
        )
      }
      return .conflict(
        GroupVersionResource(group: info.errorGroup, resource: info.kind), name: old.meta.name,
        message)
    }
    if let uid = options.preconditionUID, uid != old.meta.uid {
      throw conflict(
        "UID", asked: uid, found: old.meta.uid,
        "the UID in the precondition (\(uid)) does not match the UID in record (\(old.meta.uid)). "
          + "The object might have been deleted and then recreated")
    }
    if let version = options.preconditionResourceVersion, version != old.meta.resourceVersion {
      throw conflict(
        "ResourceVersion", asked: version, found: old.meta.resourceVersion,
        "the ResourceVersion in the precondition (\(version)) does not match the "
          + "ResourceVersion in record (\(old.meta.resourceVersion)). "
          + "The object might have been modified")
    }
  }

  /// Takes an object out of the store, and gives back what it had been given.
  func remove(
    _ info: ResourceInfo, entry: Entry, object: JSONValue, old: JSONValue, verb: String,
    subresource: String, context: RequestContext
  ) async throws(APIStatus) -> StoredObject {
    let encoded = ObjectCodec.encode(object)
    func last(at revision: Revision) -> StoredObject {
      StoredObject(key: entry.key, bytes: encoded.bytes(at: revision), revision: revision)
    }
    guard !context.dryRun else { return try await shown(last(at: entry.modRevision), info) }
    var mutations: [Mutation] = [.delete(key: entry.key)]
    for key in info.strategy.keysRemoved(with: old, in: self)
    where store.current().get(key) != nil {
      mutations.append(.delete(key: key))
    }
    let transaction = transaction(
      compares: [Compare(key: entry.key, revision: entry.modRevision)], mutations: mutations,
      context: context, verb: verb, subresource: subresource)
    switch try await commit(transaction) {
    case .committed(let revision):
      context.audit?.add(revision: revision)
      // Who deletes an object learns when it went; who only takes its last finalizer away sees it as it was.
      return try await shown(last(at: verb == "delete" ? revision : entry.modRevision), info)
    case .conflict(_, let actual):
      throw actual == 0
        ? .notFound(info.gvr, name: object.meta.name)
        : .conflict(info.gvr, name: object.meta.name, APIStatus.modified)
    }
  }

  /// Deletes what the selection holds, one object after the other.
  ///
  /// - Returns: the objects that were found.
  public func deleteCollection(
    _ info: ResourceInfo, namespace: String?, selection: ListSelection, options: DeletionOptions,
    context: RequestContext
  ) async throws(APIStatus) -> ListResult {
    let found = try await list(info, namespace: namespace, selection: selection)
    for object in found.objects {
      let value = try object.value()
      do throws(APIStatus) {
        _ = try await delete(
          info, namespace: info.namespaced ? value.meta.namespace : nil, name: value.meta.name,
          options: options, context: context, isOfCollection: true)
      } catch {
        // Somebody else was faster.
        if error.code != 404 { throw error }
      }
    }
    return found
  }
}
