import JSONDocument
import KubernetesClient
import KubernetesCore

/// A kind of objects and where they are.
struct ServedResource: Sendable, Hashable {
  /// In one of the served versions; they all show the same objects.
  var resource: GroupVersionResource
  var kind: String
  var isNamespaced: Bool
}

/// What the API has beside the built-in kinds: those of definitions, and those that other servers answer
/// for.
struct ServedResources: Sendable {
  static let apiServices = GroupVersionResource(
    group: "apiregistration.k8s.io", resource: "apiservices")

  /// CRDs by `GROUP/KIND`.
  private static let kindIndex: String = "servedKind"
  /// APIServices that name a Service, all under the empty value.
  private static let aggregatedIndex: String = "aggregated"

  private let client: any KubernetesClient
  let definitions: Informer
  let services: Informer

  init(_ context: ControllerContext) {
    client = context.client
    definitions = context.informers.informer(ServedDefinition.definitions)
    services = context.informers.informer(Self.apiServices)
    definitions.addIndex(Self.kindIndex) { crd in
      ServedDefinition(crd).map { ["\($0.resource.group)/\($0.served.kind)"] } ?? []
    }
    services.addIndex(Self.aggregatedIndex) { [isFork = context.options.isFork] in
      isFork || AggregatedAPI.all([$0]).isEmpty ? [] : [""]
    }
  }

  /// Returns the resource of the CRD with the same plural and group, in the version to follow.
  func defined(_ resource: GroupVersionResource) -> ServedResource? {
    definitions.get(name: resource.description).flatMap(ServedDefinition.init)?.served
  }

  /// What serves the objects that a reference is to.
  ///
  /// - Returns: nil where there is no such kind.
  /// - Throws: `APIStatus` where the server that would know does not answer.
  func find(_ reference: OwnerReference) async throws -> ServedResource? {
    if let known = BuiltInResources.resource(
      group: reference.group, version: reference.version, kind: reference.kind)
    {
      return ServedResource(resource: known.gvr, kind: known.kind, isNamespaced: known.namespaced)
    }
    let defined = definitions.list(
      index: Self.kindIndex, value: "\(reference.group)/\(reference.kind)"
    )
    .first.flatMap(ServedDefinition.init)?.served
    if let defined { return defined }
    let api = AggregatedAPI(group: reference.group, version: reference.version)
    guard aggregatedAPIs().contains(api) else { return nil }
    return try await resources(of: api).first { $0.kind == reference.kind }
  }

  /// In one version for each group: others show the same objects.
  func aggregatedAPIs() -> [AggregatedAPI] {
    AggregatedAPI.all(services.list(index: Self.aggregatedIndex, value: ""))
  }

  /// The kinds whose objects can be listed and deleted.
  func resources(of api: AggregatedAPI) async throws -> [ServedResource] {
    api.resources(in: try await client.read(path: "/apis/\(api.group)/\(api.version)"))
  }
}

/// A group and version that another server answers for. Pure.
struct AggregatedAPI: Sendable, Hashable {
  var group: String
  var version: String

  /// - Parameter services: APIServices; those without a service of their own are this API's.
  static func all(_ services: [JSONValue]) -> [AggregatedAPI] {
    var best: [String: (priority: Int64, version: String)] = [:]
    for service in services {
      guard let spec = service["spec"], let server = spec["service"], !server.isNull,
        let group = spec["group"]?.stringValue, let version = spec["version"]?.stringValue
      else { continue }
      let priority = spec["versionPriority"]?.intValue ?? 0
      if let known = best[group], (known.priority, version) > (priority, known.version) { continue }
      best[group] = (priority, version)
    }
    return best.map { AggregatedAPI(group: $0.key, version: $0.value.version) }
      .sorted { $0.group < $1.group }
  }

  /// - Parameter list: an APIResourceList.
  func resources(in list: JSONValue) -> [ServedResource] {
    (list["resources"]?.arrayValue ?? []).compactMap { entry in
      let name = entry["name"]?.stringValue ?? ""
      guard !name.isEmpty, !name.contains("/"),
        Set(["list", "delete"]).isSubset(of: entry.texts("verbs"))
      else { return nil }
      return ServedResource(
        resource: GroupVersionResource(group: group, version: version, resource: name),
        kind: entry["kind"]?.stringValue ?? "",
        isNamespaced: entry["namespaced"]?.boolValue ?? false)
    }
  }
}
