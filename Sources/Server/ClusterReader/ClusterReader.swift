import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import Synchronization

/// Lists every stored resource of any Kubernetes cluster. It sends only GET requests.
public struct ClusterReader: Sendable {
  /// Receives the resource of the last page, and the number of all objects read so far.
  public typealias Progress = @Sendable (_ resource: String, _ objects: Int) -> Void

  /// The client settings for the lists of a large or distant cluster.
  public static func clientOptions(userAgent: String) -> HTTPSClient.Options {
    HTTPSClient.Options(
      userAgent: userAgent, maximumConnections: concurrency, requestTimeoutSeconds: 90)
  }

  /// The requests in flight. Few, because the source serves its own users meanwhile.
  private static let concurrency: Int = 4
  package static let definitions: GroupVersionResource = GroupVersionResource(
    group: "apiextensions.k8s.io", resource: "customresourcedefinitions")
  package static let apiServices: GroupVersionResource = GroupVersionResource(
    group: "apiregistration.k8s.io", resource: "apiservices")

  private let api: any ClusterAPI
  private let scope: String?
  private let keepsNewer: Bool
  var retryDelay: Duration = .seconds(1)

  /// - Parameters:
  ///   - scope: The namespace to list if the caller may not list pods in all.
  ///   - keepsNewer: Whether to read the fields and kinds that a newer minor version has added.
  public init(client: any ClusterAPI, scope: String? = nil, keepsNewer: Bool = false) {
    api = client
    self.scope = scope
    self.keepsNewer = keepsNewer
  }

  /// Whether an object is the CRD that stands for a built-in kind of a newer minor version. The
  /// cluster does not have it.
  public static func isBuiltInOutline(_ object: JSONValue) -> Bool {
    object.meta.uid.hasPrefix(ListPlan.builtInOutlinePrefix)
  }

  /// - Throws: `ClusterReadError` if the server is unreachable, too old, or rejects the credentials.
  public func read(progress: @escaping Progress = { _, _ in }) async throws -> ListedCluster {
    let survey = try await survey(progress: progress)
    let rest = survey.requests.filter { ![Self.definitions, Self.apiServices].contains($0.source) }
    let outcomes = try await survey.extensions + Self.map(rest) { try await survey.lister.list($0) }
    let listed = outcomes.filter { $0.list != nil }
    let lists = listed.compactMap(\.list)
    let newest = listed.map(\.revision) + lists.lazy.flatMap(\.entries).map(\.modRevision)
    var outlines = ObjectConverter(.builtIn(Self.definitions), minor: 0)
    for outline in survey.outlines { outlines.add(outline) }
    return ListedCluster(
      version: survey.version, revision: max(newest.max() ?? 1, 1),
      isSnapshot: Set(listed.map(\.revision)).count <= 1, namespace: survey.lister.namespace,
      lists: lists.sorted { $0.resource.description < $1.resource.description },
      omissions: (survey.omissions + outcomes.compactMap(\.omission))
        .sorted { $0.resource < $1.resource },
      served: survey.served, outlines: outlines.list.entries)
  }

  /// Finds the resources to list. Throws as `read` does.
  package func survey(progress: @escaping Progress = { _, _ in }) async throws -> ClusterSurvey {
    let version = try await api.version()
    guard version.minor >= ServerVersion.oldestMinor else {
      throw ClusterReadError(
        "\(api.address) runs Kubernetes \(version); upgrade it to "
          + "1.\(ServerVersion.oldestMinor) or later")
    }
    let groups = DiscoveredResource.groupVersions(in: try await api.required("/apis"))
    let (namespace, revision) = try await origin()
    let total = Mutex(0)
    let keepsUnknown = keepsNewer && version.minor > ServerVersion.ownMinor
    let lister = ResourceLister(
      api: api, minor: version.minor, keepsUnknownFields: keepsUnknown, namespace: namespace,
      revision: revision,
      retryDelay: retryDelay
    ) { resource, count in
      total.withLock {
        $0 += count
        progress(resource, $0)
      }
    }
    let outcomes = try await Self.map([Self.definitions, Self.apiServices]) {
      try await lister.list(.builtIn($0))
    }
    let definitions = outcomes[0].list?.objects
    let discovery = try await discover(
      [("", "v1")] + groups, apiServices: outcomes[1].list?.objects ?? [],
      definitions: definitions ?? [])
    let plan = ListPlan(
      discovered: discovery.resources, definitions: definitions, keepsUnknownKinds: keepsUnknown)
    return ClusterSurvey(
      version: version, requests: plan.requests, omissions: discovery.omissions + plan.omissions,
      served: Set(discovery.resources.map(\.resource)), outlines: plan.outlines, lister: lister,
      extensions: outcomes)
  }

  /// Returns the namespace to which the caller is limited, and the present revision.
  private func origin() async throws -> (namespace: String?, revision: Revision?) {
    func probe(_ namespace: String?) async throws -> Result<Revision?, APIStatus> {
      let path = ResourcePath.path(of: .pods, namespace: namespace, query: [("limit", "1")])
      return try await api.response(at: path, subject: "pods")
        .map { Revision(listed: $0.meta.resourceVersion) }
    }
    let result = try await probe(nil)
    guard case .failure(let status) = result, status.code == 403, let scope else {
      return (nil, try? result.get())
    }
    return (scope, try? await probe(scope).get())
  }

  private func discover(
    _ versions: [(group: String, version: String)], apiServices: [JSONValue],
    definitions: [JSONValue]
  ) async throws -> (resources: [DiscoveredResource], omissions: [Omission]) {
    var omissions = apiServices.compactMap { APIServiceView($0).omission }
    let aggregated = Set(omissions.map(\.resource))
    let defined = Set(definitions.map { ApiextensionsV1.CustomResourceDefinition($0).spec.group })
    let wanted = versions.filter {
      !aggregated.contains("\($0)/\($1)")
        && (!defined.contains($0) || ListPlan.isBuiltIn(group: $0))
    }
    let responses = try await Self.map(wanted) { [api] group, version in
      let path = group.isEmpty ? "/api/v1" : "/apis/\(group)/\(version)"
      return try await api.response(at: path, subject: path)
    }
    // A CRD that was deleted meanwhile would pass for a failing API or an unknown kind.
    let hasOthers = wanted.contains { !ListPlan.isBuiltIn(group: $0.group) }
    let remaining =
      hasOthers ? DiscoveredResource.groupVersions(in: try await api.required("/apis")) : []
    let listed = Set(remaining.map { "\($0)/\($1)" })
    var resources: [DiscoveredResource] = []
    for ((group, version), response) in zip(wanted, responses)
    where ListPlan.isBuiltIn(group: group) || listed.contains("\(group)/\(version)") {
      switch response {
      case .success(let document):
        resources += DiscoveredResource.all(in: document, group: group, version: version)
      case .failure(let status) where ListPlan.isBuiltIn(group: group):
        throw ClusterReadError(reading: "the resources of \(group)/\(version)", from: api, status)
      case .failure(let status):
        omissions.append(
          Omission(resource: "\(group)/\(version)", cause: .unavailable(status.message)))
      }
    }
    return (resources, omissions)
  }

  /// Transforms a bounded number of elements at a time, and keeps their order.
  package static func map<Element: Sendable, Value: Sendable>(
    _ elements: [Element], _ transform: @escaping @Sendable (Element) async throws -> Value
  ) async throws -> [Value] {
    try await withThrowingTaskGroup(of: (index: Int, value: Value).self) { group in
      var results: [(index: Int, value: Value)] = []
      for (index, element) in elements.enumerated() {
        if index >= concurrency, let result = try await group.next() { results.append(result) }
        group.addTask { (index, try await transform(element)) }
      }
      for try await result in group { results.append(result) }
      return results.sorted { $0.index < $1.index }.map(\.value)
    }
  }
}
