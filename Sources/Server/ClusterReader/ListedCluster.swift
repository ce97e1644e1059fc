import JSONDocument
import Keyspace
import KubernetesCore

/// The objects of any Kubernetes cluster, in the form in which Taffrail stores them.
///
/// Events are not read. Secrets are in the clear, and objects keep their resource versions.
public struct ListedCluster: Sendable {
  public var version: ServerVersion
  /// At least the resource version of every object.
  public var revision: Revision
  /// Whether all lists show the same revision. If not, an owner may be newer than its list.
  public var isSnapshot: Bool
  /// The only namespace that was listed, because the caller may not list pods in all.
  public var namespace: String?
  /// In the order of their storage names, including those without objects.
  public var lists: [ListedResource]
  public var omissions: [Omission]
  /// Every version of every resource that discovery names, without aggregated APIs.
  public var served: Set<GroupVersionResource>
  /// CRDs without schemas, made from discovery for newer built-in kinds, and for custom ones if
  /// the caller may not list the real CRDs.
  public var outlines: [Entry]

  public init(
    version: ServerVersion, revision: Revision, isSnapshot: Bool = true, namespace: String? = nil,
    lists: [ListedResource], omissions: [Omission] = [], served: Set<GroupVersionResource> = [],
    outlines: [Entry] = []
  ) {
    self.version = version
    self.revision = revision
    self.isSnapshot = isSnapshot
    self.namespace = namespace
    self.lists = lists
    self.omissions = omissions
    self.served = served
    self.outlines = outlines
  }

  public var entries: [Entry] { lists.flatMap(\.entries) }

  /// Returns the list of a resource, whatever its version.
  public subscript(resource: GroupVersionResource) -> ListedResource? {
    lists.first { $0.resource.description == resource.description }
  }
}

/// The objects of one resource.
public struct ListedResource: Sendable {
  /// The location in the store.
  public var resource: GroupVersionResource
  public var kind: String
  public var entries: [Entry]
  /// The paths of the fields that were dropped because Taffrail's version lacks them, without
  /// list indexes, and the number of occurrences of each.
  public var droppedFields: [String: Int]

  public init(
    resource: GroupVersionResource, kind: String, entries: [Entry] = [],
    droppedFields: [String: Int] = [:]
  ) {
    self.resource = resource
    self.kind = kind
    self.entries = entries
    self.droppedFields = droppedFields
  }

  /// Parses the entries on each access. Each object has its `apiVersion` and `kind`.
  public var objects: [JSONValue] { entries.compactMap { try? JSONValue(parsing: $0.value) } }
}

/// Objects that a `ListedCluster` lacks.
public struct Omission: Sendable, Hashable {
  public enum Cause: Sendable, Hashable {
    /// The caller may not list the resource.
    case forbidden
    /// The list or discovery failed with this message, as when a conversion webhook is down.
    case unavailable(String)
    /// Another server holds the objects of this API. Nothing was requested from it.
    case aggregated(isAvailable: Bool)
    /// The CRD serves no version, so no client can read objects that it may have.
    case notServed
    /// Taffrail does not have this built-in resource, or cannot convert from this version.
    case unsupported(version: String, count: Int)
  }

  /// A storage name such as `deployments.apps`, or a whole API such as `metrics.k8s.io/v1beta1`.
  public var resource: String
  public var cause: Cause

  public var isWholeAPI: Bool { resource.contains("/") }

  public init(resource: String, cause: Cause) {
    self.resource = resource
    self.cause = cause
  }
}
