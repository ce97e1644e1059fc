import JSONDocument
import KubernetesCore
import KubernetesRules

extension Registry {
  /// Changes an object with a patch; a write that loses a race is done again on the new state.
  public func patch(
    _ info: ResourceInfo, namespace: String?, name: String, patch: ObjectPatch,
    subresource: String = "", context: RequestContext
  ) async throws(APIStatus) -> StoredObject {
    if case .apply(let configuration, let force) = patch {
      return try await apply(
        info, namespace: namespace, name: name, configuration: configuration, force: force,
        subresource: subresource, context: context
      ).object
    }
    return try await modify(
      info, namespace: namespace, name: name, verb: "patch", subresource: subresource,
      attempts: 5, expected: nil, context: context
    ) { (current: JSONValue) throws(APIStatus) in
      var patched = try patch.apply(
        to: current, info: info, catalogue: self.catalogue, context: context)
      if info.custom == nil, current["apiVersion"] != nil,
        patched["kind"]?.stringValue?.isEmpty == false,
        patched["apiVersion"]?.stringValue ?? "" == ""
      {
        // What is of no version has no fields that upstream knows, and so no name.
        for (member, _) in patched.objectValue ?? [:] where member != "kind" {
          context.warnings.add("unknown field \(GoFormat.quoted(member))")
        }
      }
      try self.checkPatchedType(of: patched, from: current, info)
      try self.checkNamespace(of: &patched, info, requested: namespace)
      self.uniteOwners(of: &patched, context, isAfterAdmission: true)
      try Self.checkName(patched.meta.name, is: name)
      return patched
    }
  }

  /// - Throws: 422 where a patch makes an object one of another kind or version.
  private func checkPatchedType(
    of patched: JSONValue, from current: JSONValue, _ info: ResourceInfo
  ) throws(APIStatus) {
    if info.custom != nil {
      try checkPatchedCustomType(of: patched, info)
      return
    }
    // Without a version upstream does not find out what it has there.
    guard let version = patched["apiVersion"]?.stringValue, !version.isEmpty else {
      if current["apiVersion"] != nil { try Self.checkName("", is: current.meta.name) }
      return
    }
    guard let kind = patched["kind"]?.stringValue,
      kind != info.kind || version != info.gvr.apiVersion
    else { return }
    let mismatch = KindMismatch(
      kind: kind, apiVersion: version, expected: info.kind, expectedVersion: info.gvr.apiVersion)
    throw .invalidPatch(leavingMap: patched, mismatch.reason)
  }

  private func checkPatchedCustomType(of patched: JSONValue, _ info: ResourceInfo) throws(APIStatus)
  {
    let kind = patched["kind"]?.stringValue ?? ""
    let version = patched["apiVersion"]?.stringValue ?? ""
    guard !kind.isEmpty else {
      throw .invalidPatch(
        leavingMap: patched, "Object 'Kind' is missing in '\(patched.sortedByKeys.text)'")
    }
    guard !version.isEmpty else {
      throw .internalError("Object 'apiVersion' is missing in 'object has no apiVersion field'")
    }
    var errors: [FieldError] = []
    if kind != info.kind { errors.append(.invalid("kind", .string(kind), "must be \(info.kind)")) }
    if version != info.gvr.apiVersion {
      errors.append(
        .invalid("apiVersion", .string(version), "must be \(info.gvr.apiVersion)"))
    }
    guard !errors.isEmpty else { return }
    // The object is named as what it says that it is.
    let group = version.contains("/") ? version.prefix { $0 != "/" } : ""
    throw .invalid(kind: kind, group: String(group), name: patched.meta.name, errors: errors)
  }
}
