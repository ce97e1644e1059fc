import JSONDocument
import KubernetesClient
import KubernetesCore

/// Reads the `scale` of whatever has one, built in or custom.
struct ScaleReader: Sendable {
  private let client: any KubernetesClient
  private let discovery: APIDiscovery

  init(_ context: ControllerContext) {
    client = context.client
    discovery = APIDiscovery(client: context.client)
  }

  /// - Throws: `APIStatus`; of code 404 where the object is not there or has no scale.
  func read(_ reference: OwnerReference, namespace: String) async throws
    -> (target: GroupVersionResource, scale: JSONValue)
  {
    guard let target = try await discovery.resource(of: reference, preferring: "scale") else {
      throw APIStatus(
        code: 404, reason: "NotFound",
        message: "no matches for kind \"\(reference.kind)\" in group \"\(reference.group)\"")
    }
    do {
      let scale = try await client.read(
        path: ResourcePath.path(
          of: target, namespace: namespace, name: reference.name, subresource: "scale"))
      return (target, scale)
    } catch var status as APIStatus where status.code == 404 && status.name.isEmpty {
      // It is not an object that was not found, but what was to be read of it.
      let name = target.group.isEmpty ? target.resource : "\(target.resource).\(target.group)"
      status.message = "\(name) does not implement the scale subresource"
      throw status
    }
  }
}
