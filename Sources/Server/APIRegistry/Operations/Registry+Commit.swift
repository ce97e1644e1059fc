import JSONDocument
import Keyspace
import KubernetesCore

// How creations and changes reach the store, with what else is written in the same transaction.
extension Registry {
  /// The largest object that is stored: etcd's bound on a request.
  static let maximumObjectBytes = 1536 * 1024

  /// Commits a plan together with its allocations and quota usage, and retries a lost race for them.
  ///
  /// - Parameter old: The stored object, whose unused allocations are released.
  func commit(
    _ plan: inout WritePlan, _ info: ResourceInfo, allocator: (any ResourceAllocator)?,
    old: JSONValue?, _ context: RequestContext
  ) async throws(APIStatus) -> StoredObject {
    guard let namespace = plan.admission?.queue else {
      return try await commitInTurn(&plan, info, allocator, old: old, context)
    }
    var counted = plan
    return try await queues.run(namespace) { () async throws(APIStatus) -> StoredObject in
      try await self.commitInTurn(&counted, info, allocator, old: old, context)
    }
  }

  private func commitInTurn(
    _ plan: inout WritePlan, _ info: ResourceInfo, _ allocator: (any ResourceAllocator)?,
    old: JSONValue?, _ context: RequestContext
  ) async throws(APIStatus) -> StoredObject {
    var contentionError: APIStatus?
    for _ in 0..<64 {
      var attempt = plan
      let additions = try await plan.admission?.additions(writing: plan.key)
      if let additions {
        attempt.compares += additions.compares
        attempt.mutations += additions.mutations
        contentionError = additions.contentionError
      }
      if plan.carriesResourceVersion, !context.dryRun {
        throw .withoutReason("resourceVersion should not be set on objects to be created")
      }
      if !context.dryRun { try allocator?.claim(in: &attempt, old: old, in: self) }
      let encoded = ObjectCodec.encode(attempt.object, isUnique: plan.isUnique)
      try info.checkStoredSize(of: encoded.bytes)
      if context.dryRun {
        // Nothing is written, but a name that is taken must still be noticed.
        for compare in attempt.compares where compare.key == attempt.key {
          let actual = store.current().get(compare.key)?.modRevision ?? 0
          if actual != compare.revision {
            throw conflict(info, plan: attempt, key: compare.key, actual: actual)
          }
        }
        let revision = attempt.compares.first?.revision ?? 0
        let bytes = revision == 0 ? Self.withoutRevision(encoded) : encoded.bytes(at: revision)
        return StoredObject(key: plan.key, bytes: bytes, revision: revision)
      }
      let transaction = transaction(
        compares: attempt.compares,
        mutations: [
          .put(
            key: attempt.key, value: encoded.bytes, revisionOffset: encoded.revisionOffset)
        ] + attempt.mutations,
        context: context, verb: attempt.verb, subresource: attempt.subresource)
      switch try await commit(transaction) {
      case .committed(let revision):
        context.audit?.add(revision: revision)
        return StoredObject(
          key: plan.key, bytes: encoded.bytes(at: revision), revision: revision)
      case .conflict(let key, let actual):
        if key != plan.key, let allocator, allocator.isAllocation(key, in: self) {
          // Somebody else was faster: something else is given out, or what was asked for is refused.
          try await barrier()
          allocator.withdraw(plan.allocated, from: &plan.object)
          plan.allocated = try await allocator.allocate(
            for: &plan.object, old: old, dryRun: false, in: self)
          continue
        }
        if key != plan.key, additions?.covers(key) == true {
          // The namespace's rules changed meanwhile, or another write was counted first.
          try await barrier()
          continue
        }
        throw conflict(info, plan: attempt, key: key, actual: actual)
      }
    }
    if let contentionError, allocator == nil { throw contentionError }
    throw .internalError("cannot allocate an address because of concurrent allocations; try again")
  }

  private static func withoutRevision(_ encoded: ObjectCodec.Encoded) -> [UInt8] {
    let member = "\"resourceVersion\":\"\"".utf8.count
    let start = encoded.revisionOffset + 1 - member
    var bytes = encoded.bytes
    var end = encoded.revisionOffset + 1
    if end < bytes.count, bytes[end] == UInt8(ascii: ",") { end += 1 }
    guard start >= 0 else { return bytes }
    bytes.removeSubrange(start..<end)
    return bytes
  }

  func conflict(_ info: ResourceInfo, plan: WritePlan, key: Key, actual: Revision) -> APIStatus {
    let resource = info.gvr
    let name = plan.object.meta.name
    if key == plan.key {
      if plan.compares.first(where: { $0.key == key })?.revision == 0 {
        return .alreadyExists(resource, name: name)
      }
      return actual == 0
        ? .notFound(resource, name: name)
        : .conflict(resource, name: name, APIStatus.modified)
    }
    // The namespace changed or went away meanwhile.
    return .conflict(resource, name: name, APIStatus.modified)
  }
}
