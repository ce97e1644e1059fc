import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import Logging

/// The view of the cluster that admission plugins have. It cannot write.
package struct AdmissionCluster: Sendable {
  private let registry: Registry
  /// Set while a cache needs the inputs of the plugins it wraps.
  var recorder: ReadRecorder?

  init(_ registry: Registry) { self.registry = registry }

  /// The registry, for reads that a `ReadSet` cannot represent.
  private var untracked: Registry {
    recorder?.invalidate()
    return registry
  }

  package var logger: Logger { registry.logger }

  // MARK: Stored objects

  /// Returns an entry from this replica's current state.
  package func entry(_ key: Key) -> Entry? {
    let entry = registry.store.current().get(key)
    recorder?.record(.key(key, revision: entry?.modRevision ?? 0))
    return entry
  }

  /// Returns an entry, and waits for this replica to catch up before it reports a missing one.
  package func confirmedEntry(_ key: Key) async throws(APIStatus) -> Entry? {
    let entry = try await registry.entry(key)
    recorder?.record(.key(key, revision: entry?.modRevision ?? 0))
    return entry
  }

  /// Returns the entries under a prefix from this replica's current state.
  package func entries(prefix: Key) -> [Entry] {
    let entries = registry.store.current().entries(prefix: prefix)
    recorder?.record(.prefix(prefix, revisions: entries.map(\.modRevision)))
    return entries
  }

  /// Returns this replica's current state, for reads that must agree with each other.
  package func snapshot() -> any KeyspaceReader { untracked.store.current() }

  /// Reads an object linearizably.
  ///
  /// - Throws: 404 if it does not exist.
  package func get(_ info: ResourceInfo, namespace: String?, name: String) async throws(APIStatus)
    -> JSONValue
  {
    try await untracked.get(info, namespace: namespace, name: name).value()
  }

  /// Returns the key of an object. With an empty name, returns the prefix of the collection.
  package func key(_ info: ResourceInfo, namespace: String?, name: String) -> Key {
    name.isEmpty
      ? registry.prefix(info, namespace: namespace)
      : registry.key(info, namespace: namespace, name: name)
  }

  /// Records the server as the field manager of a change to an object's status.
  package func trackStatusUpdate(
    _ object: inout JSONValue, old: JSONValue, of resource: GroupVersionResource
  ) throws(APIStatus) {
    registry.trackUpdate(
      &object, old: old, sent: nil, try registry.resource(resource), subresource: "status",
      RequestContext.system)
  }

  // MARK: Resources and versions

  /// Returns the resource that serves a policy's `paramKind`.
  package func resource(apiVersion: String, kind: String) -> ResourceInfo? {
    ParameterKind(apiVersion: apiVersion, kind: kind).resolve(in: untracked)
  }

  /// Built-in resources with several served versions, by storage resource.
  private static let severalVersions: [GroupVersionResource: [ResourceInfo]] = Dictionary(
    grouping: Catalogue.shared.resources, by: \.storageGVR
  ).filter { $0.value.count > 1 }

  /// Returns the other versions that serve the objects of a resource.
  package func equivalents(of info: ResourceInfo) -> [ResourceInfo] {
    let all =
      info.custom.map { untracked.customResources.current().resources(ofDefinition: $0.definition) }
      ?? Self.severalVersions[info.storageGVR] ?? []
    return all.filter { $0.storageGVR == info.storageGVR && $0.gvr != info.gvr }
  }

  /// Decodes an entry in the version of `info`.
  package func decode(_ entry: Entry, as info: ResourceInfo) throws(APIStatus) -> JSONValue {
    try registry.served(StoredObject(entry), info).value()
  }

  /// Converts an object to an equivalent version, through the conversion webhook if there is one.
  package func convert(_ object: JSONValue, from info: ResourceInfo, to other: ResourceInfo)
    async throws(APIStatus) -> JSONValue
  {
    guard info.gvr != other.gvr else { return object }
    if let custom = other.custom, let webhook = custom.conversion {
      return try await untracked.convert([object], to: custom, webhook)[0]
    }
    var object = object
    if let custom = other.custom {
      custom.convert(&object, isStored: false)
    } else {
      Conversion.convert(&object, from: info.gvr, to: other.gvr)
    }
    return object
  }

  // MARK: Authorization and webhooks

  /// Asks the server's authorizer. Without one, everything is allowed.
  package func authorize(_ attributes: AccessAttributes) -> AccessDecision {
    untracked.access?.decide(attributes) ?? .allowed
  }

  /// Posts a review to a webhook and returns the response body.
  package func call(
    _ webhook: AdmissionWebhook, review: JSONValue, _ state: any KeyspaceReader
  ) async throws(WebhookError) -> [UInt8] {
    try await untracked.webhooks.post(
      review, to: webhook.client, trusting: webhook.certificateAuthorities,
      timeoutSeconds: webhook.timeoutSeconds, state)
  }
}
