import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import Logging

/// Serves the history API group.
///
/// Queries have a concurrency limit of their own and decode and diff on their tenant's thread, so
/// they take no time from the event loops or the cooperative pool.
final class HistoryHandler: Sendable {
  /// One request, with the attributes by which it was authorized.
  struct Call: Sendable {
    var attributes: AccessAttributes
    var parameters: HistoryAPI.ParameterReader

    var namespace: String? { attributes.namespace.isEmpty ? nil : attributes.namespace }
  }

  let registry: Registry
  let authorizer: Authorizer
  let followers: RequestQueue = RequestQueue(seats: 128, perUser: 32)

  private let store: any HistoryStore
  private let logger: Logger
  private let threads: TenantThreads = TenantThreads()
  private let seats: RequestQueue = RequestQueue(
    limits: .init(places: 4, placesOfOne: 2, waitingOfOne: 64, waiting: 256),
    waitMilliseconds: 10_000)

  init(store: any HistoryStore, registry: Registry, authorizer: Authorizer, logger: Logger) {
    self.store = store
    self.registry = registry
    self.authorizer = authorizer
    self.logger = logger
  }

  func respond(to request: APIRequest, _ filtered: FilteredRequest) async throws(APIStatus)
    -> HTTPResponse
  {
    let endpoint = try HistoryEndpoint(filtered.info)
    var attributes = AccessAttributes(filtered.info, user: filtered.user, query: nil)
    // A field selector selects nothing here, so its name must not satisfy `resourceNames`.
    attributes.name = filtered.info.name
    let call = Call(attributes: attributes, parameters: .init(request.query.pairs))
    if endpoint == .follow { return try await follow(call) }
    let body = try await run(call) { [self] queries, access in
      try await document(endpoint, call, queries, access)
    }
    return HTTPResponse(bytes: body)
  }

  /// Waits for a seat, then runs `body` on a new session with the user's current permissions.
  func run<Value: Sendable>(
    _ call: Call, _ body: @Sendable (HistoryQueries, AuthorizedHistory) async throws -> Value
  ) async throws(APIStatus) -> Value {
    let user = call.attributes.user.tenant
    guard await seats.enter(user: user) else { throw RequestLimiter.tooMany }
    defer { seats.leave(user: user) }
    do {
      let access = AuthorizedHistory(
        request: call.attributes, wantsSecrets: try call.parameters.flag("secrets") ?? false,
        authorizer: authorizer, registry: registry)
      return try await threads.run(for: user) { [store] in
        try await body(
          HistoryQueries(session: try await store.openHistory(), access: access), access)
      }
    } catch {
      throw status(of: error)
    }
  }

  private func document(
    _ endpoint: HistoryEndpoint, _ call: Call, _ queries: HistoryQueries,
    _ access: AuthorizedHistory
  ) async throws -> [UInt8] {
    let parameters = call.parameters
    let key = parameters.text("key").map { Key($0) }
    func revision() async throws -> Revision {
      let position = try LogPosition(name: call.attributes.name)
      if case .revision(let revision) = position { return revision }
      return try await queries.moment(position).revision
    }
    switch endpoint {
    case .changes, .follow:
      return try await queries.changes(ChangeQuery(parameters, namespace: call.namespace)).json
        .serialized()
    case .transaction:
      let revision = try await revision()
      return ChangePage(changes: try await queries.changes(at: revision), revision: revision).json
        .serialized()
    case .causes: return try await queries.causes(of: revision(), key: key).json.serialized()
    case .effects: return try await queries.effects(of: revision()).json.serialized()
    case .objects:
      let query = try ObjectQuery(parameters, namespace: call.namespace)
      var page = try await queries.objects(query)
      if query.after == nil {
        page.withheldResources = (query.resource.map { [$0] } ?? storedResources(call)).filter {
          !access.mayList($0)
        }
      }
      return page.serialized
    case .object:
      guard let key else { throw LogToolError("the parameter key is required", kind: .invalid) }
      let revision = try await revision()
      let change = try await queries.lastChange(of: key, notAfter: revision)
      return ChangePage(changes: change.map { [$0] } ?? [], revision: revision).json.serialized()
    case .moment:
      return try await queries.moment(LogPosition(name: call.attributes.name)).json.serialized()
    case .counts:
      guard call.attributes.name == "changes" else { throw APIStatus.unknownResource }
      return try await queries.counts(
        ChangeQuery(parameters, namespace: call.namespace),
        bucketMilliseconds: parameters.number("bucketMilliseconds") ?? 0
      ).json.serialized()
    case .definitions:
      return try await queries.definitions(
        at: parameters.number("revision") ?? .max, after: parameters.text("continue")
      ).json.serialized()
    }
  }

  /// The storage names of the served resources that can have objects in the call's scope.
  private func storedResources(_ call: Call) -> [String] {
    let served = registry.catalogue.resources + registry.customResources.current().resources
    let stored = served.filter {
      $0.verbs.contains("watch") && ($0.namespaced || call.namespace == nil)
    }
    .map(\.storageGVR)
    return Set(stored.map { $0.group.isEmpty ? $0.resource : "\($0.resource).\($0.group)" })
      .sorted()
  }

  func status(of error: any Error) -> APIStatus {
    switch error {
    case let status as APIStatus: return status
    case is CancellationError: return RequestDeadline.timeout
    case let error as LogToolError where error.kind != .failed:
      let reasons: [LogToolError.Kind: String] = [
        .invalid: "BadRequest", .forbidden: "Forbidden", .notFound: "NotFound",
        .compacted: "Expired", .unavailable: "ServiceUnavailable",
      ]
      return APIStatus(
        code: error.kind.rawValue, reason: reasons[error.kind] ?? "", message: error.description)
    case StoreError.unavailable(let reason), StoreError.stopped(let reason):
      return APIStatus(code: 503, reason: "ServiceUnavailable", message: reason)
    case StoreError.compacted(let oldest):
      return APIStatus(
        code: 410, reason: "Expired", message: "history before revision \(oldest) is compacted")
    default:
      // The details can name paths and hidden keys.
      logger.error("a history query failed: \(error)")
      return .internalError("cannot read the history; see the server's log")
    }
  }
}
