import JSONDocument
import Keyspace
import KubernetesAPI

extension Registry {
  /// Creates an object.
  ///
  /// - Parameters:
  ///   - isApply: the request is a server-side apply, so the user needs `create` as well.
  ///   - isUpdate: the request is a PUT, so the user needs `create` as well.
  /// - Returns: the object as stored, with its uid and resourceVersion.
  /// - Throws: 409 where the name is taken, 422 where it is invalid, 403 where admission refuses.
  public func create(
    _ info: ResourceInfo, namespace: String?, object: JSONValue, context: RequestContext,
    isApply: Bool = false, isUpdate: Bool = false
  ) async throws(APIStatus) -> StoredObject {
    var object = object
    try checkType(of: object, info)
    try checkNamespace(of: &object, info, requested: namespace)
    if let version = Revision(object.resourceVersion), version != 0, !context.dryRun {
      throw .withoutReason("resourceVersion should not be set on objects to be created")
    }
    Preparation.nameUnnamed(&object, info)
    uniteOwners(of: &object, context)
    let new = try await admitted(
      info, namespace: namespace, object: object, context, isApply: isApply,
      isCreateOnUpdate: isApply || isUpdate)
    let prefix = new.object.name.isEmpty ? new.object.shownName : ""
    for attempt in 0..<8 {
      var candidate = new
      if !prefix.isEmpty {
        candidate.subject.name = Identifier.name(prefix: prefix)
        candidate.object.set(.string(candidate.subject.name), at: "metadata", "name")
      }
      do throws(APIStatus) {
        return try await store(candidate, info, namespace: namespace, context)
      } catch {
        // A generated name that is taken is nobody's fault: try another one.
        let isCollision = error.reason == "AlreadyExists" && error.name == candidate.object.name
        // Its definition changed, or went away.
        let isOvertaken = info.custom != nil && error.reason == "Conflict"
        guard attempt < 7, isOvertaken || isCollision && !prefix.isEmpty else { throw error }
      }
    }
    throw .internalError("cannot generate a unique name; try again")
  }

  private func store(
    _ new: AdmittedObject, _ info: ResourceInfo, namespace: String?, _ context: RequestContext
  ) async throws(APIStatus) -> StoredObject {
    var object = new.object
    let known = new.known
    giveMetadata(to: &object, info)
    if info.isPods {
      for key in PodProfiles.apply(to: &object) {
        context.warnings.add(ObjectWarnings.annotatedProfile("metadata.annotations[\(key)]"))
      }
      prepare(&object, info, asked: new.asked, known)
    } else {
      fillIn(&object, info, asked: new.asked)
      if info.gvr == .jobs { Self.generateSelector(of: &object) }
      if info.isCertificateRequests { CertificateRequests.note(context.user, in: &object) }
      Preparation.afterCreate(&object, info)
    }
    object.set(new.managedFields, at: "metadata", "managedFields")
    let given =
      info.isServices ? try await provide(&object, old: nil, dryRun: context.dryRun) : []
    let isKnownValid = known.map { isValid(&object, as: $0) } ?? false
    var errors =
      problemsOfCreation(object, info, context, isKnownValid: isKnownValid)
      + problemsOfDeviceAccess(object, info)
    if info.isCertificateRequests { errors += CertificateRequests.problems(of: object) }
    if errors.isEmpty, info.isAdmissionPolicyOrBinding {
      errors = try await parameterAuthorizationErrors(object, old: nil, info, context.user)
    }
    if !errors.isEmpty {
      throw APIStatus.invalid(
        kind: info.kind, group: info.errorGroup, name: object.name, errors: errors)
    }
    let warnings = ObjectWarnings.ofWrite(object, old: nil, info, isKnownGood: isKnownValid)
    for warning in warnings { context.warnings.add(warning) }
    var subject = new.subject
    subject.name = object.name
    if new.isCreateOnUpdate { try authorizeCreateOnUpdate(subject, context.user) }
    try await validateCreate(object, subject, context)
    Preparation.afterAdmission(&object, info)
    if let known, !isKnownValid, warnings.isEmpty { noteValid(object, known) }
    let key = key(info, namespace: namespace, name: object.name)
    var compares = [Compare(key: key, revision: 0)]
    if let guardKey = try definitionGuard(info, object: object) { compares.append(guardKey) }
    let stored = try await storedForm(object, info)
    var plan = WritePlan(
      key: key, object: stored, compares: compares, mutations: [], verb: "create",
      guardCompare: new.guardCompare,
      quotaDemand: quotaDemand(object, old: nil, info, subresource: ""), given: given)
    if info.group.isEmpty, info.resource == "resourcequotas" {
      plan.mutations.append(NamespaceGuard.touch(object.namespace))
    }
    return try await shown(
      try await commitWithAllocations(&plan, info, old: nil, context), info)
  }

  /// Creates objects in one transaction, e.g. those that every cluster has. Nothing but their
  /// metadata, defaults and first status is added, and all or none are made.
  func createAll(
    _ objects: [(info: ResourceInfo, object: JSONValue)], context: RequestContext
  ) async throws(APIStatus) {
    var compares: [Compare] = []
    var mutations: [Mutation] = []
    for (info, object) in objects {
      var object = object
      dropGivenByServer(from: &object)
      takeAsAsked(&object, info)
      let managedFields = managedFieldsOfCreation(object, sent: nil, info, context)
      giveMetadata(to: &object, info)
      prepareForCreate(&object, info)
      Defaulting.apply(to: &object, resource: info)
      Preparation.afterCreate(&object, info)
      object.set(managedFields, at: "metadata", "managedFields")
      let errors = Validation.create(object, resource: info)
      if !errors.isEmpty {
        throw APIStatus.invalid(
          kind: info.kind, group: info.errorGroup, name: object.name, errors: errors)
      }
      let key = key(info, namespace: object.namespace, name: object.name)
      let encoded = ObjectCodec.encode(storageForm(object, info))
      compares.append(Compare(key: key, revision: 0))
      mutations.append(
        .put(key: key, value: encoded.bytes, revisionOffset: encoded.revisionOffset))
    }
    let result = try await commit(
      transaction(compares: compares, mutations: mutations, context: context, verb: "create"))
    if case .conflict(let key, _) = result {
      throw .conflict(.namespaces, name: key.description, APIStatus.modified)
    }
  }

  // MARK: Preparation

  func dropGivenByServer(from object: inout JSONValue) {
    object.editMetadata { metadata in
      metadata.editAll { name, value in
        !Self.givenByServer.contains(name) && !JSONValue.isEmptyMetadata(name, value)
      }
    }
  }

  /// What a new object does not bring with it.
  private static let givenByServer: Set<String> = [
    "selfLink", "deletionTimestamp", "deletionGracePeriodSeconds", "managedFields",
    "resourceVersion", "uid", "creationTimestamp",
  ]

  private func giveMetadata(to object: inout JSONValue, _ info: ResourceInfo) {
    object.editMetadata { metadata in
      metadata["uid"] = .string(Identifier.uuid())
      if info.tracksGeneration { metadata["generation"] = 1 }
      metadata["creationTimestamp"] = .string(WallClock.now())
    }
  }

  /// The object as upstream decodes it: with its defaults, before anything else is done to it.
  func takeAsAsked(
    _ object: inout JSONValue, _ info: ResourceInfo, _ known: PodSpecs.Known? = nil
  ) {
    let complete = known?[\.complete]
    if let complete { object["spec"] = complete }
    Defaulting.apply(to: &object, resource: info, stored: complete.map { ["spec": $0] })
    if complete == nil { known?[\.complete] = object["spec"] }
  }

  func dropStatus(of object: inout JSONValue, _ info: ResourceInfo) {
    if info.subresource("status") != nil, !info.keepsStatusOnCreate { object["status"] = nil }
  }

  /// What each kind wipes or fills before it is defaulted.
  private func prepareForCreate(_ object: inout JSONValue, _ info: ResourceInfo) {
    dropStatus(of: &object, info)
    Preparation.forgetEmptyLists(of: &object, info)
    if info.isDefinitions { Self.prepareDefinition(&object) }
    if info.isNamespaces {
      object.set(.string(object.name), at: "metadata", "labels", "kubernetes.io/metadata.name")
      var finalizers = object.at("spec", "finalizers")?.arrayValue ?? []
      if !finalizers.contains("kubernetes") { finalizers.append("kubernetes") }
      object.set(.array(finalizers), at: "spec", "finalizers")
      object["status"] = ["phase": "Active"]
    }
  }

  /// Fills in what a new object goes without, but for what depends on others.
  func fillIn(_ object: inout JSONValue, _ info: ResourceInfo, asked: JSONValue) {
    prepareForCreate(&object, info)
    Preparation.beforeCreate(&object, info)
    Defaulting.apply(to: &object, resource: info, stored: asked)
  }

  /// Jobs find their pods by a label that nobody else can have.
  private static func generateSelector(of job: inout JSONValue) {
    guard job.at("spec", "manualSelector") != true else { return }
    let labels = [
      ("batch.kubernetes.io/controller-uid", job.uid),
      ("batch.kubernetes.io/job-name", job.name), ("controller-uid", job.uid),
      ("job-name", job.name),
    ]
    // Others that are there already are for the validation to refuse.
    func fill(_ path: [String], _ value: String) {
      if job.at(path: path) == nil { job.set(.string(value), path: path[...]) }
    }
    for (key, value) in labels { fill(["spec", "template", "metadata", "labels", key], value) }
    fill(["spec", "selector", "matchLabels", "batch.kubernetes.io/controller-uid"], job.uid)
  }

  /// The object as it is stored: in the storage version of its resource.
  func storageForm(_ object: JSONValue, _ info: ResourceInfo) -> JSONValue {
    var object = object
    if let custom = info.custom {
      if info.gvr != info.storageGVR { custom.convert(&object, isStored: true) }
      return object
    }
    Conversion.convert(&object, from: info.gvr, to: info.storageGVR)
    return object
  }
}

extension JSONValue {
  /// Edits the metadata in place, where nobody else holds them.
  mutating func editMetadata(_ change: (inout JSONObject) -> Void) {
    var metadata = self["metadata"]?.objectValue ?? [:]
    self["metadata"] = .null  // The tree gives up its reference.
    change(&metadata)
    self["metadata"] = .object(metadata)
  }

  /// Empty maps and lists of metadata are not kept, as with `omitempty`.
  mutating func dropEmptyMetadata() {
    guard let metadata = self["metadata"]?.objectValue,
      metadata.contains(where: Self.isEmptyMetadata)
    else { return }
    editMetadata { $0.editAll { !Self.isEmptyMetadata($0, $1) } }
  }

  fileprivate static func isEmptyMetadata(_ name: String, _ value: JSONValue) -> Bool {
    switch value {
    case .null: true
    case .array(let values): values.isEmpty
    case .object(let members): members.isEmpty
    case .string(let text): text.isEmpty
    case .int(let number): number == 0 && name == "generation"
    default: false
    }
  }
}
