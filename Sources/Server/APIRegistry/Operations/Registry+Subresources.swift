import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// The `Scale` view of whatever has replicas.
package enum Scale {
  package static let info = ResourceInfo(
    group: "autoscaling", version: "v1", resource: "scales", kind: "Scale", namespaced: true,
    verbs: [], typeName: "io.k8s.api.autoscaling.v1.Scale")

  /// - Parameter needsReplicas: the number must be there; a change may set one that is not.
  package static func of(_ object: JSONValue, _ info: ResourceInfo, needsReplicas: Bool = true)
    throws(APIStatus) -> JSONValue
  {
    guard let paths = info.custom?.scale else { return of(object) }
    var scale = of(["metadata": object["metadata"] ?? [:]])
    let replicas = object.at(path: paths.specReplicas)
    if needsReplicas, replicas == nil {
      let path = "." + paths.specReplicas.joined(separator: ".")
      throw .internalError("the spec replicas field \"\(path)\" does not exist")
    }
    if let replicas, replicas.intValue != 0 { scale["spec"] = ["replicas": replicas] }
    scale.set(object.at(path: paths.statusReplicas) ?? 0, at: "status", "replicas")
    if !paths.labelSelector.isEmpty, let selector = object.at(path: paths.labelSelector),
      selector != ""
    {
      scale.set(selector, at: "status", "selector")
    }
    return scale
  }

  package static func of(_ object: JSONValue) -> JSONValue {
    var metadata: JSONValue = [:]
    for name in ["name", "namespace", "uid", "resourceVersion", "creationTimestamp"] {
      metadata[name] = object["metadata"]?[name]
    }
    var spec: JSONValue = [:]
    if let replicas = object.at("spec", "replicas"), replicas.intValue != 0 {
      spec["replicas"] = replicas
    }
    var status: JSONValue = ["replicas": object.at("status", "replicas") ?? 0]
    let selector = object.at("spec", "selector")
    if selector?["matchLabels"] != nil || selector?["matchExpressions"] != nil {
      status["selector"] = .string("\(LabelSelector(object: selector))")
    } else if let labels = selector?.objectValue {
      // A ReplicationController's selector is a plain map.
      status["selector"] = .string("\(LabelSelector(labels: labels))")
    }
    return [
      "kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": metadata, "spec": spec,
      "status": status,
    ]
  }
}

extension Scale {
  /// The same with who set its replicas, as it is sent.
  static func withOwners(of object: JSONValue, _ info: ResourceInfo) throws(APIStatus) -> JSONValue
  {
    var scale = try of(object, info, needsReplicas: false)
    scale.set(
      FieldManager.ownersOfReplicas(
        object.at("metadata", "managedFields"), apiVersion: "autoscaling/v1"),
      at: "metadata", "managedFields")
    return scale
  }
}

extension ObjectPatch {
  /// Applies to a `Scale`.
  package func apply(toScale scale: JSONValue, context: RequestContext) throws(APIStatus) -> JSONValue {
    let patched = try apply(to: scale, info: Scale.info, catalogue: .shared, context: context)
    let expected = Scale.info
    if let kind = patched["kind"]?.stringValue, let version = patched["apiVersion"]?.stringValue,
      kind != expected.kind || version != expected.gvr.apiVersion
    {
      let mismatch = KindMismatch(
        kind: kind, apiVersion: version, expected: expected.kind,
        expectedVersion: expected.gvr.apiVersion)
      throw .invalidPatch(leavingMap: patched, mismatch.reason)
    }
    return patched
  }
}

extension Registry {
  /// Sets the replicas of an object through its `Scale`.
  package func scale(
    _ info: ResourceInfo, namespace: String?, name: String, context: RequestContext,
    verb: String, change: (JSONValue) throws(APIStatus) -> JSONValue
  ) async throws(APIStatus) -> StoredObject {
    try await modify(
      info, namespace: namespace, name: name, verb: verb, subresource: "scale", attempts: 5,
      expected: nil, context: context
    ) { (current: JSONValue) throws(APIStatus) in
      try Scale.put(
        try change(Scale.of(current, info, needsReplicas: false)), into: current, info, name: name)
    }
  }

  /// Sets the replicas of an object by server-side apply of a `Scale`.
  package func applyScale(
    _ info: ResourceInfo, namespace: String?, name: String, configuration: JSONValue, force: Bool,
    context: RequestContext
  ) async throws(APIStatus) -> StoredObject {
    guard configuration["kind"] == "Scale", configuration["apiVersion"] == "autoscaling/v1" else {
      let apiVersion = configuration["apiVersion"]?.stringValue ?? ""
      throw .badRequest(
        "invalid object type: \(apiVersion), Kind=\(configuration["kind"]?.stringValue ?? "")")
    }
    let manager = FieldManagers.shared.scale
    if let manager {
      try Self.check(configuration, by: manager, "/\(name); autoscaling/v1, Kind=Scale")
    }
    var write = write(info, subresource: "scale", context)
    write.apiVersion = "autoscaling/v1"
    let applied = write
    return try await modify(
      info, namespace: namespace, name: name, verb: "apply", subresource: "scale", attempts: 5,
      expected: nil, context: context, isApply: true
    ) { (current: JSONValue) throws(APIStatus) in
      guard let manager else { return current }
      let result: (scale: JSONValue, managedFields: JSONValue?)
      let before = try Scale.of(current, info, needsReplicas: false)
      do throws(FieldManager.Conflicts) {
        result = try manager.applyScale(
          configuration, to: before,
          parent: (current.at("metadata", "managedFields"), info.gvr.apiVersion), force: force,
          applied)
      } catch {
        throw Self.status(error.conflicts)
      }
      try context.judgeRepeatedKeys()
      var updated = current
      updated.set(result.managedFields, at: "metadata", "managedFields")
      return try Scale.put(result.scale, into: updated, info, name: name)
    }
  }
}

extension Scale {
  /// The object with the replicas of its `Scale`.
  package static func put(
    _ scale: JSONValue, into object: JSONValue, _ info: ResourceInfo, name: String
  ) throws(APIStatus) -> JSONValue {
    if scale["kind"]?.stringValue != "Scale" {
      throw .badRequest("the body must be a Scale of autoscaling/v1")
    }
    let replicas = scale.at("spec", "replicas")?.intValue ?? 0
    guard info.custom != nil || replicas >= 0 && replicas <= Int64(Int32.max) else {
      let error = FieldError(
        .invalid, "spec.replicas", value: .int(replicas),
        "must be greater than or equal to 0")
      throw APIStatus.invalid(
        kind: "Scale", group: "autoscaling", name: name, errors: [error])
    }
    try Registry.checkName(scale.meta.name, is: name)
    guard scale.meta.uid.isEmpty || scale.meta.uid == object.meta.uid else {
      throw .preconditionFailed(
        "UID", info.gvr, namespace: object.meta.namespace, name: name, asked: scale.meta.uid,
        found: object.meta.uid)
    }
    var updated = object
    if let paths = info.custom?.scale {
      updated.set(.int(replicas), path: paths.specReplicas[...])
    } else {
      updated.set(.int(replicas), at: "spec", "replicas")
    }
    if !scale.meta.resourceVersion.isEmpty {
      updated.set(.string(scale.meta.resourceVersion), at: "metadata", "resourceVersion")
    }
    return updated
  }
}
