import JSONDocument
import Keyspace
import KubernetesAPI

extension Registry {
  /// Replaces an object, or one subresource of it.
  ///
  /// - Throws: 409 where the object's resourceVersion is not the current one, 404 where there is
  ///   none.
  public func update(
    _ info: ResourceInfo, namespace: String?, name: String, object: JSONValue,
    subresource: String = "", context: RequestContext
  ) async throws(APIStatus) -> StoredObject {
    var object = object
    try checkType(of: object, info)
    try checkNamespace(of: &object, info, requested: namespace)
    try Self.checkName(object.name, is: name)
    uniteOwners(of: &object, context)
    let isUnconditional = object.resourceVersion.isEmpty
    let replacement = object
    return try await modify(
      info, namespace: namespace, name: name, verb: "update", subresource: subresource,
      attempts: isUnconditional ? 5 : 1, expected: Revision(object.resourceVersion),
      context: context
    ) { (_: JSONValue) throws(APIStatus) in replacement }
  }

  /// Replaces an object, and creates it where its kind may be made so.
  func updateOrCreate(
    _ info: ResourceInfo, namespace: String?, name: String, object: JSONValue,
    context: RequestContext
  ) async throws(APIStatus) -> (object: StoredObject, isCreated: Bool) {
    do throws(APIStatus) {
      let updated = try await update(
        info, namespace: namespace, name: name, object: object, context: context)
      return (updated, false)
    } catch {
      guard info.isCreatedByUpdate, error.code == 404, error.reason == "NotFound",
        error.name == name
      else { throw error }
      guard object.uid.isEmpty else {
        throw .preconditionFailed(
          "UID", info.gvr, namespace: namespace ?? "", name: name, asked: object.uid, found: "")
      }
      // Which version it had when it was there is of no interest any more.
      var object = object
      object.set(nil, at: "metadata", "resourceVersion")
      let created = try await create(
        info, namespace: namespace, object: object, context: context, isUpdate: true)
      return (created, true)
    }
  }

  /// The one way in which objects change: read, transform, prepare, check, commit if unchanged.
  func modify(
    _ info: ResourceInfo, namespace: String?, name: String, verb: String, subresource: String,
    attempts: Int, expected: Revision?, context: RequestContext, isApply: Bool = false,
    transform: (JSONValue) throws(APIStatus) -> JSONValue
  ) async throws(APIStatus) -> StoredObject {
    let key = key(info, namespace: namespace, name: name)
    var failure: APIStatus = .conflict(info.gvr, name: name, APIStatus.modified)
    var isFresh = false
    var attempt = 0
    while attempt < max(1, attempts) {
      // After a lost race, or where the caller has seen more than this replica, catch up first.
      let local = store.current().get(key)?.modRevision ?? 0
      if attempt > 0 || local < (expected ?? 0) {
        try await barrier()
        isFresh = true
      }
      guard let entry = try await entry(key) else { throw .notFound(info.gvr, name: name) }
      // A replacement is compared with all that was there.
      let (stored, old) = try await read(entry, info, readsAll: verb == "update")
      let new: JSONValue
      var given: Set<Key> = []
      do throws(APIStatus) {
        new = try await changed(
          old, entry, info, name: name, subresource: subresource, context: context,
          isApply: isApply, isPatch: verb == "patch", given: &given, transform: transform)
      } catch {
        if !isFresh {
          isFresh = true
          if try await isBehind(entry) { continue }
        }
        throw error
      }
      if Self.isUnchanged(new, old) {
        if !isFresh {
          isFresh = true
          if try await isBehind(entry) { continue }
        }
        // Nothing changes, so nothing is written and the resource version stays.
        return StoredObject(key: key, bytes: encoded(old, as: info), revision: entry.modRevision)
      }
      attempt += 1
      do throws(APIStatus) {
        if new.isBeingDeleted, isReadyToVanish(new, info) {
          return try await remove(
            info, entry: entry, object: new, old: stored, verb: verb, subresource: subresource,
            context: context)
        }
        var plan = WritePlan(
          key: key, object: try await storedForm(new, info),
          compares: [Compare(key: key, revision: entry.modRevision)], mutations: [], verb: verb,
          subresource: subresource,
          quotaDemand: quotaDemand(new, old: old, info, subresource: subresource), given: given)
        if info.group.isEmpty, info.resource == "resourcequotas", new["spec"] != old["spec"] {
          // Creations that this quota did not concern before must look at it again.
          plan.mutations.append(NamespaceGuard.touch(new.namespace))
        }
        let result = try await commitWithAllocations(&plan, info, old: stored, context)
        return try await shown(result, info)
      } catch {
        guard error.reason == "Conflict", error.code == 409 else { throw error }
        failure = error
      }
    }
    throw failure
  }

  /// An object as it is stored, and in the version that was asked for.
  private func read(_ entry: Entry, _ info: ResourceInfo, readsAll: Bool) async throws(APIStatus)
    -> (stored: JSONValue, served: JSONValue)
  {
    let stored = try ObjectCodec.parse(entry.value, key: entry.key, readsAll: readsAll)
    if let custom = info.custom, let webhook = custom.conversion {
      return (stored, try await converted([stored], custom, webhook)[0])
    }
    var served = stored
    Conversion.serve(&served, info, revision: entry.modRevision)
    return (stored, served)
  }

  /// Whether a change leaves an object as it is, but for when managers are said to have written last.
  static func isUnchanged(_ new: JSONValue, _ old: JSONValue) -> Bool {
    if new == old { return true }
    guard let members = new.objectValue, let before = old.objectValue,
      members.count == before.count,
      members.allSatisfy({ $0.0 == "metadata" || before[$0.0] == $0.1 })
    else { return false }
    let owners = old.at("metadata", "managedFields")
    func undated(_ owners: JSONValue?) -> [JSONValue]? {
      owners?.arrayValue?.map { entry in
        var entry = entry
        entry["time"] = nil
        return entry
      }
    }
    guard undated(new.at("metadata", "managedFields")) == undated(owners) else { return false }
    var dated = new
    dated.set(owners, at: "metadata", "managedFields")
    return dated["metadata"] == old["metadata"]
  }

  /// What an object becomes: transformed, prepared, admitted and found valid.
  ///
  /// - Parameter given: what a Service is given for it.
  private func changed(
    _ old: JSONValue, _ entry: Entry, _ info: ResourceInfo, name: String, subresource: String,
    context: RequestContext, isApply: Bool, isPatch: Bool, given: inout Set<Key>,
    transform: (JSONValue) throws(APIStatus) -> JSONValue
  ) async throws(APIStatus) -> JSONValue {
    var sent = try transform(old)
    // A patch leaves most of the object alone; so do most who send all of it.
    if !isPatch { sent.share(with: old) }
    let write = Change(
      old: old, entry: entry, info: info, name: name, subresource: subresource,
      isPatch: isPatch || isApply)
    var new = try prepared(sent, write)
    if isApply {
      new.set(sent.at("metadata", "managedFields"), at: "metadata", "managedFields")
    } else {
      var tracked = new
      Preparation.restoreSent(in: &tracked, from: sent, info, subresource: subresource)
      let managedFields = managedFieldsOfUpdate(
        tracked, old: old, sent: sent.at("metadata", "managedFields"), info,
        subresource: subresource, context)
      tracked = .null  // So that the object is edited in place.
      new.set(managedFields, at: "metadata", "managedFields")
    }
    let subject = AdmissionSubject(
      .update, info, subresource: subresource, name: name, namespace: old.namespace)
    if !context.isPartOfAdmitted { try await admit(&new, sent: &sent, write, subject, context) }
    try checkVersion(of: sent, write, isApply: isApply)
    Preparation.forgetEmptyLists(of: &new, info)
    if subresource.isEmpty {
      try checkEscalation(of: new, old: old, info, requestName: name, context)
    }
    if info.isServices, subresource.isEmpty {
      given = try await provide(&new, old: old, dryRun: context.dryRun)
    }
    let known =
      subresource == "status" ? old : EqualAmounts.restate(old, as: new, resource: info)
    bumpGeneration(&new, old: known, info, subresource: subresource)
    var errors = problemsOfUpdate(new, old: known, info, subresource: subresource, context)
    if subresource == "resize", let before = old.at("status", "qosClass"),
      before.stringValue != QualityOfService.of(pod: new)
    {
      errors.append(
        .invalid("spec", before, "Pod QOS Class may not change as a result of resizing"))
    }
    if subresource == "status", info.gvr == .resourceClaims {
      let verb = write.isPatch ? "patch" : "update"
      errors = claimStatusAuthorizationErrors(new, old: old, verb: verb, context.user) + errors
    }
    if errors.isEmpty, subresource.isEmpty, info.isAdmissionPolicyOrBinding {
      errors = try await parameterAuthorizationErrors(new, old: old, info, context.user)
    }
    if !errors.isEmpty {
      throw APIStatus.invalid(kind: info.kind, group: info.errorGroup, name: name, errors: errors)
    }
    let warnings =
      switch subresource {
      // Upstream warns of what is scaled as of what is replaced.
      case "", "scale": ObjectWarnings.ofWrite(new, old: old, info)
      case "status": ObjectWarnings.ofStatus(new, info)
      default: [] as [String]
      }
    for warning in warnings { context.warnings.add(warning) }
    if !context.isPartOfAdmitted {
      try await validateUpdate(new, old: old, subject, context)
    }
    return new
  }

  /// - Throws: 409 where the object is not any more what its sender saw.
  private func checkVersion(of sent: JSONValue, _ change: Change, isApply: Bool)
    throws(APIStatus)
  {
    let (info, text) = (change.info, sent.resourceVersion)
    guard !text.isEmpty, text != "0" || !info.needsResourceVersionOnUpdate else {
      guard info.needsResourceVersionOnUpdate, !isApply else { return }
      let error = FieldError.invalid(
        "metadata.resourceVersion", 0, "must be specified for an update")
      throw .invalid(kind: info.resource, group: info.group, name: change.name, errors: [error])
    }
    guard let asked = Revision(text) else {
      throw .withoutReason(APIStatus.numberProblem(text))
    }
    if asked != 0, asked != change.entry.modRevision {
      throw .conflict(info.gvr, name: change.name, APIStatus.modified)
    }
  }

  /// The stored object in the version that was asked for.
  func served(_ object: StoredObject, _ info: ResourceInfo) throws(APIStatus) -> StoredObject {
    try APIStatus.requireReadable(object.bytes, key: object.key)
    if let custom = info.custom, object.revision > 0, object.revision <= custom.schemaRevision {
      // Written by a schema that was another one.
    } else {
      guard info.gvr != info.storageGVR else { return object }
    }
    var value = try object.value()
    Conversion.serve(&value, info, revision: object.revision)
    return StoredObject(
      key: object.key, bytes: value.serialized(), revision: object.revision)
  }

  private func encoded(_ object: JSONValue, as info: ResourceInfo) -> [UInt8] {
    guard let revision = Revision(object.resourceVersion) else { return object.serialized() }
    return ObjectCodec.encode(object).bytes(at: revision)
  }

  /// An object that is being deleted goes once nobody holds it any more.
  private func isReadyToVanish(_ object: JSONValue, _ info: ResourceInfo) -> Bool {
    guard object.finalizers.isEmpty else { return false }
    if info.isNamespaces {
      return object.at("spec", "finalizers")?.arrayValue?.isEmpty ?? true
    }
    return (object.at("metadata", "deletionGracePeriodSeconds")?.intValue ?? 0) == 0
  }
}
