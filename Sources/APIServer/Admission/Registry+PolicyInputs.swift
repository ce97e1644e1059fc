import JSONDocument
import Keyspace
import KubernetesAPI

// What admission policies of both kinds look at.
extension Registry {
  static let policyGroup = "admissionregistration.k8s.io"

  /// - Parameter object: as what `subject.kind` names; nil for a deletion.
  func attributes(
    of subject: AdmissionSubject, _ object: JSONValue?, old: JSONValue?,
    _ state: any KeyspaceReader, _ context: RequestContext
  ) throws(APIStatus) -> AdmissionAttributes {
    var namespaceObject: JSONValue?
    if subject.info.namespaced, !subject.namespace.isEmpty {
      let key = Key(resource: "namespaces", group: "", namespace: "", name: subject.namespace)
      if let entry = state.get(key) {
        namespaceObject = try ObjectCodec.parse(entry.value, key: key)
      }
    }
    return AdmissionAttributes(
      operation: subject.operation, resource: subject.info.gvr, kind: subject.kind,
      subresource: subject.subresource, namespace: subject.namespace, name: subject.name,
      isDryRun: context.dryRun,
      options: subject.options ?? context.options(of: subject.operation),
      user: RequestDispatcher.describe(context.user), object: object, oldObject: old,
      namespaceObject: namespaceObject, authorizer: authorizer(of: context.user))
  }

  func authorizer(of user: UserInfo) -> @Sendable (AccessQuestion) -> AccessAnswer {
    { [access] question in
      var subject = user
      if let account = question.serviceAccount {
        subject = UserInfo(
          name: "system:serviceaccount:\(account.namespace):\(account.name)",
          groups: [
            "system:serviceaccounts", "system:serviceaccounts:\(account.namespace)",
            "system:authenticated",
          ])
      }
      let attributes =
        question.path.map { AccessAttributes(user: subject, verb: question.verb, path: $0) }
        ?? AccessAttributes(
          user: subject, verb: question.verb, group: question.group, resource: question.resource,
          subresource: question.subresource, namespace: question.namespace, name: question.name)
      let decision = access?.decide(attributes) ?? .allowed
      return AccessAnswer(isAllowed: decision.isAllowed, reason: decision.reason)
    }
  }

  struct ParameterProblem: Error {
    var message: String
    /// Whether it is one of the policy, however it is bound.
    var isOfPolicy = false

    var text: String {
      "failed to configure \(isOfPolicy ? "policy" : "binding"): \(message)"
    }
  }

  /// The objects that parametrize a policy; one `nil` for a policy without any.
  func parameters(
    of policy: PolicyHead, _ binding: PolicyBinding, _ attributes: AdmissionAttributes,
    _ state: any KeyspaceReader
  ) -> Result<[JSONValue?], ParameterProblem> {
    guard let kind = policy.parameterKind, let reference = binding.parameters else {
      return .success([nil])
    }
    guard let info = ParameterKind(apiVersion: kind.apiVersion, kind: kind.kind).resolve(in: self)
    else {
      return .failure(
        ParameterProblem(
          message: "failed to find resource referenced by paramKind: "
            + "'\(kind.apiVersion), Kind=\(kind.kind)'", isOfPolicy: true))
    }
    var namespace: String?
    if info.namespaced {
      let name = reference.namespace.isEmpty ? attributes.namespace : reference.namespace
      guard !name.isEmpty else {
        return .failure(
          ParameterProblem(
            message: "cannot use namespaced paramRef in policy binding that matches "
              + "cluster-scoped resources"))
      }
      namespace = name
    } else if !reference.namespace.isEmpty {
      // The binding's author was authorized in that namespace only.
      return .failure(
        ParameterProblem(
          message: "paramRef.namespace must not be provided for a cluster-scoped `paramKind`"))
    }
    let entries =
      reference.name.isEmpty
      ? state.entries(prefix: prefix(info, namespace: namespace))
      : [state.get(key(info, namespace: namespace, name: reference.name))].compactMap { $0 }
    for entry in entries {
      // An unreadable parameter must not count as absent, which can allow the request.
      guard let unreadable = UnreadableValue(value: entry.value) else { continue }
      return .failure(
        ParameterProblem(message: "\(entry.key) cannot be read: \(unreadable.message)"))
    }
    let objects = entries.compactMap { entry -> JSONValue? in
      guard let object = try? served(StoredObject(entry), info).value() else { return nil }
      let isSelected =
        reference.selector?.matches(object.at("metadata", "labels")?.objectValue) ?? true
      return isSelected ? object : nil
    }
    if objects.isEmpty, reference.areNeeded {
      return .failure(
        ParameterProblem(
          message: "no params found for policy binding with `Deny` parameterNotFoundAction"))
    }
    return .success(objects)
  }
}
