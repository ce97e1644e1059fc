import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// The mutating policies and webhooks in force for one request. Never empty.
package typealias Mutators = [any DynamicMutator]

// The entry points through which every write reaches the admission chain.
extension Registry {
  static let invalidManagedFields: String =
    ".metadata.managedFields was in an invalid state after admission; this could be caused by an "
    + "outdated mutating admission controller; please fix your requests: operation must be `Apply` or "
    + "`Update`"

  private func phases(_ subject: AdmissionSubject) -> AdmissionChain.Phases {
    configuration.admission.phases(
      subject.operation, subject.info, subresource: subject.subresource)
  }

  private func request(
    _ subject: AdmissionSubject, old: JSONValue?, sent: JSONValue? = nil, _ context: RequestContext
  ) -> AdmissionRequest {
    AdmissionRequest(
      subject: subject, context: context, oldObject: old, sentObject: sent,
      cluster: AdmissionCluster(self))
  }

  // MARK: Phases

  /// Returns the policies and webhooks that may change a write, or `nil` if there are none.
  func mutators(of subject: AdmissionSubject) throws(APIStatus) -> Mutators? {
    var mutators: Mutators = []
    for plugin in phases(subject).dynamic {
      if let mutator = try plugin.mutator(in: AdmissionCluster(self)) { mutators.append(mutator) }
    }
    return mutators.isEmpty ? nil : mutators
  }

  /// Runs the mutating phase: built-in plugins, then `mutators`. If one of `mutators` changed the
  /// object, runs the phase a second time.
  ///
  /// - Parameters:
  ///   - sent: see `AdmissionRequest.sentObject`.
  ///   - mutators: the result of `mutators(of:)`.
  ///   - beforeReinvocation: checks the changed object before built-in plugins see it.
  func mutate(
    _ object: inout JSONValue, old: JSONValue?, sent: JSONValue? = nil, _ subject: AdmissionSubject,
    by mutators: Mutators?, _ context: RequestContext,
    beforeReinvocation: (inout JSONValue) throws(APIStatus) -> Void = { _ in }
  ) async throws(APIStatus) {
    let plugins = phases(subject).mutating
    guard !plugins.isEmpty || mutators != nil else { return }
    let request = self.request(subject, old: old, sent: sent, context)
    for plugin in plugins { try await plugin.mutate(&object, request) }
    guard var mutators else { return }
    let managedFields = object.at("metadata", "managedFields")
    for index in mutators.indices {
      try await mutators[index].mutate(&object, request, isReinvocation: false)
    }
    if mutators.contains(where: { $0.hasChanged }) {
      try beforeReinvocation(&object)
      for plugin in plugins { try await plugin.mutate(&object, request) }
      for index in mutators.indices {
        try await mutators[index].mutate(&object, request, isReinvocation: true)
      }
    }
    if let result = object.at("metadata", "managedFields"), result != managedFields,
      !FieldManager.isUsable(result), result.arrayValue?.isEmpty != true
    {
      object.set(managedFields, at: "metadata", "managedFields")
      context.warnings.add(Self.invalidManagedFields)
    }
  }

  /// Runs the validating phase.
  package func validateAdmission(
    _ object: JSONValue, old: JSONValue?, _ subject: AdmissionSubject, _ context: RequestContext
  ) async throws(APIStatus) {
    let request = self.request(subject, old: old, context)
    for plugin in phases(subject).validating { try await plugin.validate(object, request) }
  }

  /// Returns the transactional phase of a create or update, or `nil` if no plugin takes part.
  ///
  /// - Parameter object: the object in the version of the request.
  func admissionCommit(
    _ object: JSONValue, old: JSONValue?, _ subject: AdmissionSubject, _ context: RequestContext
  ) -> AdmissionCommit? {
    let plugins = phases(subject).transactional
    guard !plugins.isEmpty else { return nil }
    return AdmissionCommit(
      plugins: plugins, object: object, request: request(subject, old: old, context))
  }

  // MARK: Requests that store no object

  /// Runs both phases for a delete.
  func admitDeletion(of old: JSONValue, _ subject: AdmissionSubject, _ context: RequestContext)
    async throws(APIStatus)
  {
    var object = JSONValue.null
    try await mutate(&object, old: old, subject, by: try mutators(of: subject), context)
    try await validateAdmission(.null, old: old, subject, context)
  }

  /// Defaults a review, Binding, Eviction or TokenRequest, records its field manager and runs the
  /// mutating phase. The caller checks the result and then calls `validateAdmission`.
  package func admit(
    _ object: inout JSONValue, _ subject: AdmissionSubject, _ context: RequestContext
  ) async throws(APIStatus) {
    let sent = subject.info.sent(to: subject.subresource)
    Defaulting.apply(to: &object, resource: sent)
    let managedFields = FieldManagers.shared.manager(sent, subresource: "")?.update(
      from: nil, to: object, managedFields: nil,
      write(sent, subresource: subject.subresource, context))
    object.set(managedFields, at: "metadata", "managedFields")
    try await mutate(&object, old: nil, subject, by: try mutators(of: subject), context)
  }

  /// Runs both phases for an exec, attach, port-forward or proxy request.
  ///
  /// - Parameter name: the name in the URL, which for a proxy may include a scheme and a port.
  /// - Returns: the options after mutation.
  package func admitConnect(
    _ options: JSONValue, to name: String, namespace: String, subresource: String,
    _ info: ResourceInfo, _ context: RequestContext
  ) async throws(APIStatus) -> JSONValue {
    let subject = AdmissionSubject(
      .connect, info, subresource: subresource, name: name, namespace: namespace)
    var options = options
    try await mutate(&options, old: nil, subject, by: try mutators(of: subject), context)
    try await validateAdmission(options, old: nil, subject, context)
    return options
  }
}
