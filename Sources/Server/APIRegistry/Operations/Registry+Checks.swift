import JSONDocument
import KubernetesCore
import KubernetesRules

// Whether an object that is sent is what its path says.
extension Registry {
  package func checkType(of object: JSONValue, _ info: ResourceInfo, kind: String? = nil)
    throws(APIStatus)
  {
    let expected = kind ?? info.kind
    let actualKind = object["kind"]?.stringValue ?? ""
    let actualVersion = object["apiVersion"]?.stringValue ?? ""
    if object.objectValue == nil {
      throw .badRequest(
        "Object 'Kind' is missing in '\(String(object.text.prefix(200)))'")
    }
    for name in ["apiVersion", "kind"] {
      guard let value = object[name], value.stringValue == nil, !value.isNull else { continue }
      throw .badRequest(
        "the object provided is unrecognized (must be of type \(expected)): couldn't get "
          + "version/kind; json parse error: json: cannot unmarshal \(value.typeName) into Go "
          + "struct field .\(name) of type string")
    }
    if info.custom != nil, kind == nil {
      guard !actualKind.isEmpty else {
        throw .badRequest(
          "the object provided is unrecognized (must be of type \(expected)): Object 'Kind' is "
            + "missing in '\(String(object.text.prefix(200)))'")
      }
      guard actualVersion == info.gvr.apiVersion else {
        throw .badRequest(
          "the API version in the data (\(actualVersion)) does not match the expected API version "
            + "(\(info.gvr.apiVersion))")
      }
      guard actualKind == expected else {
        throw APIStatus.invalid(
          kind: actualKind, group: info.group, name: object.meta.name,
          errors: [.invalid("kind", .string(actualKind), "must be \(expected)")])
      }
      return
    }
    // What a body leaves out is what its path says.
    guard actualKind.isEmpty || actualKind == expected,
      actualVersion.isEmpty || actualVersion == info.gvr.apiVersion
    else {
      throw KindMismatch(
        kind: actualKind.isEmpty ? expected : actualKind,
        apiVersion: actualVersion.isEmpty ? info.gvr.apiVersion : actualVersion,
        expected: expected, expectedVersion: info.gvr.apiVersion
      ).status
    }
    if let metadata = object["metadata"], metadata.objectValue == nil, !metadata.isNull {
      throw .badRequest(
        "\(expected) in version \(GoFormat.quoted(info.version)) cannot be handled as a "
          + "\(expected): json: cannot unmarshal \(metadata.typeName) into Go struct field "
          + "\(expected).metadata of type v1.ObjectMeta")
    }
  }

  package func checkNamespace(of object: inout JSONValue, _ info: ResourceInfo, requested: String?)
    throws(APIStatus)
  {
    if object["metadata"]?.objectValue == nil { object["metadata"] = .object([:]) }
    guard info.namespaced else {
      object.set(nil, at: "metadata", "namespace")
      return
    }
    let requested = requested ?? ""
    let named = object.meta.namespace
    if !named.isEmpty, named != requested {
      throw .badRequest(
        "the namespace of the provided object does not match the namespace sent on the request")
    }
    // What a patch leaves has it mostly, and is shared with what it was.
    guard named.isEmpty else { return }
    object.set(.string(requested), at: "metadata", "namespace")
  }

  /// - Throws: 400 where an object isn't the one that its path names.
  package static func checkName(_ given: String, is name: String) throws(APIStatus) {
    guard given != name else { return }
    throw .badRequest(
      given.isEmpty
        ? "the name of the object (\(name) based on URL) was undeterminable: name must be provided"
        : "the name of the object (\(given)) does not match the name on the URL (\(name))")
  }
}
