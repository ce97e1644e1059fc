import JSONDocument
import KubernetesCore

/// The target and the options of an authorized request, from HTTP or from this process.
struct ResourceRequest: Sendable {
  var resource: ResourceInfo
  var subresource: String
  /// Nil for a cluster-scoped resource and for all namespaces.
  var namespace: String?
  var name: String
  var context: RequestContext
}

/// A verb with its decoded input.
enum ResourceOperation: Sendable {
  case get(resourceVersion: String)
  case list(ListSelection)
  case create(JSONValue)
  /// With `mayCreate`, a missing object is created if its kind allows create on update.
  case update(JSONValue, mayCreate: Bool)
  case patch(ObjectPatch)
  case delete(DeletionOptions)
  case deleteCollection(ListSelection, DeletionOptions)
}

/// The result of a `ResourceOperation`, before encoding.
enum ResourceResult: Sendable {
  case object(StoredObject, isCreated: Bool = false)
  /// The response to a create that stores no object of its kind, such as a review or a binding.
  case unstored(JSONValue)
  case scale(JSONValue)
  case list(ListResult)
  /// `isAccepted` selects the status 202.
  case deletion(DeletionResult, isAccepted: Bool)
}
