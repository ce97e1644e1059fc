import ClusterReader
import JSONDocument
import KubernetesClient
import KubernetesCore
import LogHistory
import RecordedLog

extension LogSource {
  /// Returns a client whose single objects have the form that they have in this history.
  public func converting(_ client: any KubernetesClient) -> any KubernetesClient {
    guard let cluster = recording?.cluster.foreign else { return client }
    return ConvertingClient(base: client, cluster: cluster)
  }
}

/// Reads single objects as the recorder stores them, and writes them in a version that the cluster
/// serves. Otherwise the defaults and nulls of another minor version would look like changes.
///
/// Lists, watches and patches pass unchanged.
struct ConvertingClient: ForwardingClient {
  let base: any KubernetesClient
  let cluster: ForeignCluster

  func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
    -> JSONValue
  {
    let object = try await base.get(served(resource), namespace: namespace, name: name)
    var converter = converter(resource)
    return converter?.convert(object) ?? object
  }

  func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) async throws -> JSONValue {
    try await base.create(
      served(resource), namespace: namespace,
      object: converter(resource)?.sourceForm(of: object) ?? object, subresource: subresource)
  }

  func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) async throws -> JSONValue {
    try await base.update(
      served(resource), namespace: namespace, name: name,
      object: converter(resource)?.sourceForm(of: object) ?? object, subresource: subresource)
  }

  func delete(
    _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
  ) async throws {
    try await base.delete(served(resource), namespace: namespace, name: name, options: options)
  }

  private func served(_ resource: GroupVersionResource) -> GroupVersionResource {
    guard BuiltInResources.resource(resource) != nil, !cluster.served.contains(resource) else {
      return resource
    }
    return cluster.served.filter { $0.description == resource.description }
      .max { $0.version < $1.version } ?? resource
  }

  /// Returns nil for a custom resource.
  private func converter(_ resource: GroupVersionResource) -> ObjectConverter? {
    guard BuiltInResources.resource(resource) != nil else { return nil }
    var request = ListRequest.builtIn(resource)
    request.source = served(resource)
    return ObjectConverter(request, minor: cluster.version.minor, keepsUnknownFields: true)
  }
}
