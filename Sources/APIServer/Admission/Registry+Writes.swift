import JSONDocument
import Keyspace
import KubernetesAPI

// What is shown of a write to those who may change it: what was sent, with its defaults, before it is prepared
// for the store.
extension Registry {
  // MARK: Creations

  /// A new object as admission leaves it, which has nothing yet that the server gives it.
  struct AdmittedObject {
    var object: JSONValue
    /// As it was sent, with its defaults.
    var asked: JSONValue
    var managedFields: JSONValue?
    var known: PodSpecs.Known?
    var subject: AdmissionSubject
    /// Holds while the namespace is as it was.
    var guardCompare: Compare?
    /// Whether the request is a PUT or an apply, which was not authorized as a create.
    var isCreateOnUpdate: Bool
  }

  /// Has a new object admitted, with its defaults.
  func admitted(
    _ info: ResourceInfo, namespace: String?, object: JSONValue, _ context: RequestContext,
    isApply: Bool, isCreateOnUpdate: Bool
  ) async throws(APIStatus) -> AdmittedObject {
    var object = object
    let subject = AdmissionSubject(.create, info, name: object.name, namespace: namespace)
    let guardCompare = try await namespaceGuard(
      info, namespace: namespace, name: object.shownName)
    let sent = object.at("metadata", "managedFields")
    dropGivenByServer(from: &object)
    // What annotations change of a specification is not what becomes of it for other pods.
    let isPlain = info.isPods && !PodProfiles.areAnnotated(object)
    let known = isPlain ? podSpecs.known(decoded: object["spec"]) : nil
    takeAsAsked(&object, info, known)
    var managedFields =
      isApply ? sent : managedFieldsOfCreation(object, sent: sent, info, context, known)
    let asked = object
    let mutators = try mutators(of: subject)
    if mutators != nil { object.set(managedFields, at: "metadata", "managedFields") }
    try await mutate(
      &object, old: nil, subject, by: mutators, context
    ) { (object: inout JSONValue) async throws(APIStatus) in
      if mutators != nil { try self.checkNamespace(of: &object, info, requested: namespace) }
      try await self.admitCreate(&object, info, context, known)
    }
    if mutators != nil {
      try checkNamespace(of: &object, info, requested: namespace)
      managedFields = object.at("metadata", "managedFields")
      dropGivenByServer(from: &object)
      uniteOwners(of: &object, context, isAfterAdmission: true)
    }
    try checkEscalation(
      of: object, old: nil, info, requestName: isCreateOnUpdate ? object.name : "", context)
    return AdmittedObject(
      object: object, asked: asked, managedFields: managedFields,
      known: PodProfiles.areAnnotated(object) ? nil : known, subject: subject,
      guardCompare: guardCompare, isCreateOnUpdate: isCreateOnUpdate)
  }

  // MARK: Changes

  /// One change of one object.
  struct Change {
    var old: JSONValue
    var entry: Entry
    var info: ResourceInfo
    var name: String
    var subresource: String
    var isPatch: Bool
  }

  /// Has a change admitted. Policies and webhooks see what was sent, and what they make of it is prepared anew.
  ///
  /// - Parameters:
  ///   - new: what was prepared of it, with its `managedFields`.
  ///   - sent: as it was sent; becomes what policies and webhooks make of it.
  func admit(
    _ new: inout JSONValue, sent: inout JSONValue, _ change: Change, _ subject: AdmissionSubject,
    _ context: RequestContext
  ) async throws(APIStatus) {
    let (old, info, subresource) = (change.old, change.info, change.subresource)
    guard let mutators = try mutators(of: subject) else {
      try checkNodeRestriction(sentStatus: sent, change, context)
      return try admitUpdate(&new, old: old, info, subresource: subresource, context)
    }
    let isScale = subresource == "scale"
    var shown = sent
    Defaulting.apply(to: &shown, resource: info, stored: old)
    shown.set(new.at("metadata", "managedFields"), at: "metadata", "managedFields")
    if isScale { shown = try Scale.withOwners(of: shown, info) }
    let before = shown
    try await mutate(
      &shown, old: isScale ? try Scale.withOwners(of: old, info) : old, subject, by: mutators,
      context
    ) { (object: inout JSONValue) throws(APIStatus) in
      guard !isScale else { return }
      try self.admitUpdate(&object, old: old, info, subresource: subresource, context)
    }
    guard shown != before else { return }
    var managedFields = new.at("metadata", "managedFields")
    if isScale {
      shown = try Scale.put(shown, into: sent, info, name: change.name)
    } else {
      managedFields = shown.at("metadata", "managedFields")
      try checkNamespace(of: &shown, info, requested: old.namespace)
      guard shown.name == change.name else {
        let error = FieldError.invalid(
          "metadata.name", .string(shown.name), "field is immutable")
        throw APIStatus.invalid(
          kind: info.kind, group: info.errorGroup, name: shown.name, errors: [error, error])
      }
    }
    sent = shown
    new = try prepared(shown, change)
    new.set(managedFields, at: "metadata", "managedFields")
  }
}
