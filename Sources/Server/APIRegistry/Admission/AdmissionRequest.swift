import JSONDocument
import KubernetesCore
import KubernetesSchema

/// The attributes of a request under admission. The object is passed beside them, so that a plugin
/// edits it in place.
package struct AdmissionRequest: Sendable {
  package let subject: AdmissionSubject
  package let context: RequestContext
  /// The stored object; `nil` for a create or connect.
  package let oldObject: JSONValue?
  /// The body of an update, without defaults. Set only in the mutating phase, and only if the object
  /// under admission has already lost the fields that the subresource cannot change.
  package var sentObject: JSONValue?
  package var cluster: AdmissionCluster

  package var operation: AdmissionTarget.Operation { subject.operation }
  package var resource: ResourceInfo { subject.info }
  /// Empty for the object itself.
  package var subresource: String { subject.subresource }
  /// The kind of the object, which some subresources define themselves.
  package var kind: TypeInfo.GroupVersionKind { subject.kind }
  /// Empty before a name is generated, and in a collection delete.
  package var name: String { subject.name }
  /// Empty for a cluster-scoped resource. For a Namespace, its own name.
  package var namespace: String { subject.namespace }
  package var user: UserInfo { context.user }
  package var isDryRun: Bool { context.dryRun }
  /// `CreateOptions`, `UpdateOptions` or `DeleteOptions`; `null` for a connect.
  package var options: JSONValue { subject.options ?? context.options(of: subject.operation) }

  /// Adds a warning to the response.
  package func warn(_ message: String) { context.warnings.add(message) }

  /// Returns a 403 for the request's resource.
  package func forbidden(_ name: String, _ message: String) -> APIStatus {
    .forbidden(subject.info.gvr, name: name, message)
  }
}

extension UserInfo {
  /// The user as a `UserInfo` object of the authentication API.
  package var reviewObject: JSONValue {
    var value: JSONValue = ["username": .string(name)]
    if !uid.isEmpty { value["uid"] = .string(uid) }
    if !groups.isEmpty { value["groups"] = .array(groups.map { .string($0) }) }
    if !extra.isEmpty {
      var members = JSONObject()
      for (key, values) in extra.sorted(by: { $0.key < $1.key }) {
        members[key] = .array(values.map { .string($0) })
      }
      value["extra"] = .object(members)
    }
    return value
  }
}
