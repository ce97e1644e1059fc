import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// A request as admission is told of it, but for the objects that it is about.
package struct AdmissionSubject: Sendable {
  package var operation: AdmissionAttributes.Operation
  package var info: ResourceInfo
  package var subresource = ""
  /// Empty while a name has still to be made up, and for what is deleted with a collection.
  package var name: String
  /// Empty for what lies in no namespace. A Namespace lies in itself.
  package var namespace: String
  /// `DeleteOptions`; nil for other requests, whose options are what their context says.
  package var options: JSONValue?
  /// The steps that the strategy chose for a create; nil for other requests.
  var createSteps: (any CreateSteps)?

  package init(
    _ operation: AdmissionAttributes.Operation, _ info: ResourceInfo, subresource: String = "",
    name: String, namespace: String?, options: JSONValue? = nil
  ) {
    self.operation = operation
    self.info = info
    self.subresource = subresource
    self.name = name
    self.namespace = info.isNamespaces ? name : info.namespaced ? namespace ?? "" : ""
    self.options = options
  }

  /// What `request.kind` says.
  package var kind: TypeInfo.GroupVersionKind {
    let sent = info.sent(to: subresource)
    return TypeInfo.GroupVersionKind(group: sent.group, version: sent.version, kind: sent.kind)
  }
}

extension ResourceInfo {
  /// What is sent to a subresource, described as a resource is: a `Binding`, a `Scale`; or else the resource
  /// itself.
  package func sent(to subresource: String) -> ResourceInfo {
    guard !subresource.isEmpty, let info = self.subresource(subresource), info.kind != kind else {
      return self
    }
    let type = Catalogue.shared.type(group: info.group, version: info.version, kind: info.kind)
    return ResourceInfo(
      group: info.group, version: info.version, resource: resource, kind: info.kind,
      namespaced: namespaced, verbs: info.verbs, typeName: type?.name ?? "")
  }
}

extension RequestContext {
  /// The options of a write in upstream's API, `CreateOptions` or `UpdateOptions`; null for a connection.
  package func options(of operation: AdmissionAttributes.Operation) -> JSONValue {
    guard operation != .connect else { return .null }
    var options: JSONValue = [
      "kind": operation == .create ? "CreateOptions" : "UpdateOptions",
      "apiVersion": "meta.k8s.io/v1",
    ]
    if dryRun { options["dryRun"] = ["All"] }
    if !fieldManager.isEmpty { options["fieldManager"] = .string(fieldManager) }
    if isFieldValidationAsked { options["fieldValidation"] = .string(fieldValidation.rawValue) }
    return options
  }
}
