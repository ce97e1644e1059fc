import JSONDocument
import KubernetesClient
import KubernetesCore

extension KubernetesClient {
  /// Stores a new version of an object, also for a user who may only patch it.
  ///
  /// - Parameter object: With the `resourceVersion` of `present`, on which the write is conditional.
  @discardableResult
  func replace(
    _ present: JSONValue, with object: JSONValue, as resource: GroupVersionResource,
    namespace: String?
  ) async throws -> JSONValue {
    let name = present.meta.name
    do {
      return try await update(resource, namespace: namespace, name: name, object: object)
    } catch let denial as APIStatus where denial.code == 403 {
      guard denial.message.contains("cannot update resource") else { throw denial }
      var changes = present.mergePatch(to: object)
      changes.meta.resourceVersion = present.meta.resourceVersion
      return try await patch(
        resource, namespace: namespace, name: name, patch: changes, type: .merge, subresource: nil)
    }
  }
}

extension JSONValue {
  /// Returns the JSON merge patch (RFC 7386) that turns this value into `target`.
  fileprivate func mergePatch(to target: JSONValue) -> JSONValue {
    guard let old = objectValue, let new = target.objectValue else { return target }
    var patch = JSONObject()
    for name in old.keys where !new.contains(name) { patch[name] = .null }
    for (name, value) in new where old[name] != value {
      patch[name] = (old[name] ?? .null).mergePatch(to: value)
    }
    return .object(patch)
  }
}
