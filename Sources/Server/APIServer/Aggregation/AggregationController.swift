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
  /// The inputs of an availability check.
  private struct Input: Equatable {
    var api: AggregatedService
    /// The revision of the APIService.
    var revision: Revision?
    var serviceChanges: Int
  }

  private let apis: AggregatedAPIs
  private let client: AggregationClient
  private let registry: Registry
  private let logger: Logger
  private let context: RequestContext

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
    var schedule = AvailabilitySchedule<Input>()
    var watches = ServiceWatches(store: registry.store) { [apis] in apis.wake() }
    var later: Task<Void, Never>?
    for await _ in apis.changes {
      if Task.isCancelled { break }
      later?.cancel()
      let services = apis.services
      watches.follow(services)
      let due = schedule.due(among: inputs(of: services, watches), now: .now)
      for (name, isAvailable) in await check(services.filter { due.contains($0.name) }) {
        schedule.record(name, isAvailable: isAvailable, now: .now)
      }
      guard let next = schedule.nextCheck else { continue }
      later = Task { [apis] in
        try? await Task.sleep(until: next)
        if !Task.isCancelled { apis.wake() }
      }
    }
    later?.cancel()
    watches.follow([])
  }

  private func inputs(of services: [AggregatedService], _ watches: ServiceWatches)
    -> [String: Input]
  {
    let state = registry.store.current()
    let resource = AggregatedAPIs.resource
    var inputs: [String: Input] = [:]
    for api in services {
      let key = Key(
        resource: resource.resource, group: resource.group, namespace: "", name: api.name)
      inputs[api.name] = Input(
        api: api, revision: state.get(key)?.modRevision,
        serviceChanges: watches.changeCount(of: api))
    }
    return inputs
  }

  /// Checks APIs concurrently, and returns the result of each by name.
  private func check(_ services: [AggregatedService]) async -> [String: Bool] {
    await withTaskGroup(of: (String, Bool).self) { group in
      for api in services { group.addTask { (api.name, await self.check(api)) } }
      var results: [String: Bool] = [:]
      for await (name, isAvailable) in group { results[name] = isAvailable }
      return results
    }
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
