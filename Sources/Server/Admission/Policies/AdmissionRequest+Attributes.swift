import APIRegistry
import CEL
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

extension AdmissionRequest {
  /// Returns the request as policies and webhooks see it.
  func attributes(_ object: JSONValue, _ state: any KeyspaceReader) throws(APIStatus)
    -> AdmissionAttributes
  {
    var namespaceObject: JSONValue?
    if resource.namespaced, !namespace.isEmpty {
      let key = Key(resource: "namespaces", group: "", namespace: "", name: namespace)
      if let entry = state.get(key) {
        namespaceObject = try ObjectCodec.parse(entry.value, key: key)
      }
    }
    return AdmissionAttributes(
      operation: operation, resource: resource.gvr, kind: kind, subresource: subresource,
      namespace: namespace, name: name, isDryRun: isDryRun, options: options,
      user: user.reviewObject, object: operation == .delete ? nil : object, oldObject: oldObject,
      namespaceObject: namespaceObject, authorizer: authorizer())
  }

  /// Returns the function behind the CEL variable `authorizer`.
  private func authorizer() -> @Sendable (AccessQuestion) -> AccessAnswer {
    { [cluster, user] question in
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
      let decision = cluster.authorize(attributes)
      return AccessAnswer(isAllowed: decision.isAllowed, reason: decision.reason)
    }
  }
}
