import APIRegistry
import JSONDocument
import Keyspace
import KubernetesRules

/// A failure to find the parameters of a policy.
struct ParameterError: Error {
  var message: String
  /// Whether the policy is at fault, rather than the binding.
  var isOfPolicy: Bool = false

  var text: String { "failed to configure \(isOfPolicy ? "policy" : "binding"): \(message)" }
}

extension AdmissionCluster {
  /// Returns the parameter objects of a binding; a single `nil` if the policy takes none.
  func parameters(
    of policy: PolicyHead, _ binding: PolicyBinding, _ attributes: AdmissionAttributes,
    _ state: any KeyspaceReader
  ) -> Result<[JSONValue?], ParameterError> {
    guard let kind = policy.parameterKind, let reference = binding.parameters else {
      return .success([nil])
    }
    guard let info = resource(apiVersion: kind.apiVersion, kind: kind.kind)
    else {
      return .failure(
        ParameterError(
          message: "failed to find resource referenced by paramKind: "
            + "'\(kind.apiVersion), Kind=\(kind.kind)'", isOfPolicy: true))
    }
    var namespace: String?
    if info.namespaced {
      let name = reference.namespace.isEmpty ? attributes.namespace : reference.namespace
      guard !name.isEmpty else {
        return .failure(
          ParameterError(
            message: "cannot use namespaced paramRef in policy binding that matches "
              + "cluster-scoped resources"))
      }
      namespace = name
    } else if !reference.namespace.isEmpty {
      // The binding's author was authorized in that namespace only.
      return .failure(
        ParameterError(
          message: "paramRef.namespace must not be provided for a cluster-scoped `paramKind`"))
    }
    let entries =
      reference.name.isEmpty
      ? state.entries(prefix: key(info, namespace: namespace, name: ""))
      : [state.get(key(info, namespace: namespace, name: reference.name))].compactMap { $0 }
    for entry in entries {
      // An unreadable parameter must not count as absent, which can allow the request.
      guard let unreadable = UnreadableValue(value: entry.value) else { continue }
      return .failure(
        ParameterError(message: "\(entry.key) cannot be read: \(unreadable.message)"))
    }
    let objects = entries.compactMap { entry -> JSONValue? in
      guard let object = try? decode(entry, as: info) else { return nil }
      let isSelected =
        reference.selector?.matches(object.at("metadata", "labels")?.objectValue) ?? true
      return isSelected ? object : nil
    }
    if objects.isEmpty, reference.areNeeded {
      return .failure(
        ParameterError(
          message: "no params found for policy binding with `Deny` parameterNotFoundAction"))
    }
    return .success(objects)
  }
}
