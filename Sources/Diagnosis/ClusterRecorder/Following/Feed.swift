import ClusterReader

/// The objects of one list and its watch.
struct Feed: Sendable, Hashable {
  var request: ListRequest
  /// The namespace, if the resource has one feed for each of several.
  var partition: String?

  /// The key of its position, and the start of its objects' keys.
  var name: String { Self.name(of: request.name, partition: partition) }
  /// The name in messages.
  var title: String { request.name + (partition.map { " in \($0)" } ?? "") }

  static func name(of resource: String, partition: String?) -> String {
    partition.map { "\(resource)/\($0)" } ?? resource
  }

  /// Returns the namespace of its requests.
  func namespace(with lister: ResourceLister) -> String? {
    request.isNamespaced ? partition ?? lister.namespace : nil
  }
}
