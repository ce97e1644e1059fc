import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import Logging
import Synchronization

/// Keeps the condition `Available` of aggregated APIs up to date, and what discovery and OpenAPI say
/// of them.
///
/// Every API server runs one, since each has to reach them itself. It looks whenever an APIService,
/// its Service or that one's endpoints change, and otherwise now and then.
final class AggregationController: Sendable {
  private let apis: AggregatedAPIs
  private let client: AggregationClient
  private let registry: Registry
  private let logger: Logger
  private let context: RequestContext

  /// How long until all are looked at again; sooner where one does not answer.
  private static let resyncSeconds = 30.0
  private static let firstRetrySeconds = 0.5
  /// One that is just starting is to be served soon after it answers.
  private static let maximumRetrySeconds = 5.0
  /// As many endpoints of one API are asked at once.
  private static let attempts = 5

  init(apis: AggregatedAPIs, client: AggregationClient, logger: Logger) {
    self.apis = apis
    self.client = client
    registry = client.registry
    self.logger = logger
    context = RequestContext(
      user: UserInfo(name: "system:apiserver", groups: ["system:masters"]),
      agent: "kube-apiserver", fieldManager: "kube-apiserver")
  }

  /// Works until the task is cancelled or the server stops.
  func run() async {
    var retrySeconds = Self.firstRetrySeconds
    var later: Task<Void, Never>?
    var watched: (prefixes: [Key], subscription: ChangeSubscription)?
    for await _ in apis.changes {
      if Task.isCancelled { break }
      later?.cancel()
      later = nil
      let services = apis.services
      // Endpoints change all the time: only those that matter are looked at.
      let prefixes = services.flatMap { api in
        [
          Key(resource: "services", group: "", namespace: api.namespace, name: api.service),
          Key(
            resource: "endpointslices", group: "discovery.k8s.io", namespace: api.namespace,
            name: api.service),
        ]
      }
      if watched?.prefixes ?? [] != prefixes {
        watched?.subscription.stop()
        let subscription = ChangeSubscription(registry.store, prefixes: Array(Set(prefixes)))
        subscription.begin { [apis] in apis.wake() }
        watched = (prefixes, subscription)
      }
      guard !services.isEmpty else { continue }
      let areAllThere = await withTaskGroup(of: Bool.self) { group in
        for api in services { group.addTask { await self.check(api) } }
        return await group.reduce(true) { $0 && $1 }
      }
      retrySeconds =
        areAllThere ? Self.firstRetrySeconds : min(retrySeconds * 2, Self.maximumRetrySeconds)
      let seconds = areAllThere ? Self.resyncSeconds : retrySeconds
      later = Task { [apis] in
        try? await Task.sleep(for: .seconds(seconds))
        if !Task.isCancelled { apis.wake() }
      }
    }
    later?.cancel()
    watched?.subscription.stop()
  }

  /// - Returns: whether the API is available and its condition says so.
  private func check(_ api: AggregatedService) async -> Bool {
    do throws(APIStatus) {
      let before = try object(of: api)
      let availability: ServiceAvailability
      switch try client.way(to: api) {
      case .closed(let reason): availability = reason
      case .open(let endpoints): availability = await ask(api, endpoints)
      }
      try await write(availability, api, since: before)
      return availability.isAvailable
    } catch {
      logger.debug("cannot update the availability of APIService \(api.name): \(error)")
      return false
    }
  }

  /// One endpoint that answers is enough.
  private func ask(_ api: AggregatedService, _ endpoints: [ServiceEndpoints.Endpoint]) async
    -> ServiceAvailability
  {
    await withTaskGroup(
      of: Result<ServiceEndpoints.Endpoint, AggregationClient.Failure>.self
    ) { group in
      for endpoint in endpoints.shuffled().prefix(Self.attempts) {
        group.addTask { await self.ask(api, endpoint) }
      }
      var reason = ""
      for await result in group {
        switch result {
        case .success:
          group.cancelAll()
          return .passed
        // The same one each time, so that the condition does not change for nothing.
        case .failure(let failure):
          reason = reason.isEmpty ? failure.message : min(reason, failure.message)
        }
      }
      return .failed("FailedDiscoveryCheck", reason)
    }
  }

  private func ask(_ api: AggregatedService, _ endpoint: ServiceEndpoints.Endpoint) async
    -> Result<ServiceEndpoints.Endpoint, AggregationClient.Failure>
  {
    do throws(AggregationClient.Failure) {
      let resources = try await client.resources(of: api, from: endpoint)
      apis.learn(resources, of: api)
      var description = apis.description(of: api) ?? AggregatedAPIs.Description()
      description.resources = resources
      await describe(&description, api, endpoint)
      apis.describe(api, description)
      return .success(endpoint)
    } catch {
      return .failure(error)
    }
  }

  /// What the server has of OpenAPI, which it need not have.
  private func describe(
    _ description: inout AggregatedAPIs.Description, _ api: AggregatedService,
    _ endpoint: ServiceEndpoints.Endpoint
  ) async {
    let index = try? await client.get("/openapi/v3", from: endpoint, of: api)
    let path = OpenAPI.path(group: api.group, version: api.version)
    description.openAPIv3 =
      index?.status == 200
      ? (try? JSONValue(parsing: index?.body ?? []))?["paths"]?[path] : nil
    let document = try? await client.get(
      "/openapi/v2", from: endpoint, of: api,
      headers: [("If-None-Match", description.openAPIv2Tag)].filter { !$0.1.isEmpty })
    switch document?.status {
    case 200:
      description.openAPIv2 = try? JSONValue(parsing: document?.body ?? [])
      description.openAPIv2Tag = document?.headers.first(name: "etag") ?? ""
    case 304: break
    default: (description.openAPIv2, description.openAPIv2Tag) = (nil, "")
    }
  }

  /// The APIService as it is now; nil where it is gone.
  private func object(of api: AggregatedService) throws(APIStatus) -> JSONValue? {
    let info = try registry.resource(AggregatedAPIs.resource)
    let key = registry.key(info, namespace: nil, name: api.name)
    return try registry.store.current().get(key).map { entry throws(APIStatus) in
      try StoredObject(entry).value()
    }
  }

  /// - Parameter before: the APIService when this server began to look.
  private func write(
    _ availability: ServiceAvailability, _ api: AggregatedService, since before: JSONValue?
  ) async throws(APIStatus) {
    guard var object = try object(of: api),
      let status = availability.status(of: object, since: before, now: WallClock.now())
    else { return }
    object["status"] = status
    _ = try await registry.update(
      try registry.resource(AggregatedAPIs.resource), namespace: nil, name: api.name,
      object: object, subresource: "status", context: context)
  }
}
