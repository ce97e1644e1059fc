import JSONDocument
import KubernetesClient
import KubernetesCore

extension ControllerContext {
  /// Gives an object another status.
  ///
  /// - Parameter object: the object as the status was derived from it. If it has this status already,
  ///   nothing is written.
  /// - Returns: the object with the status.
  /// - Throws: `APIStatus`; of code 409 where the object has changed since, so that the status may no
  ///   longer be true, and of code 404 where it is gone.
  @discardableResult
  func updateStatus(
    _ resource: GroupVersionResource, of object: JSONValue, to status: JSONValue
  ) async throws -> JSONValue {
    guard status != object["status"] ?? [:] else { return object }
    var changed = object
    changed["status"] = status
    let namespace = object.meta.namespace
    return try await client.update(
      resource, namespace: namespace.isEmpty ? nil : namespace, name: object.meta.name,
      object: changed, subresource: "status")
  }

  /// `updateStatus` for those to whom an object that is gone needs no status.
  func updateStatusIfPresent(
    _ resource: GroupVersionResource, of object: JSONValue, to status: JSONValue
  ) async throws {
    _ = try await ignoringNotFound { try await updateStatus(resource, of: object, to: status) }
  }
}
