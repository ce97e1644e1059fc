import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import NIOHTTP1
import Synchronization
import TestSupport
import Testing

@testable import APIRegistry
@testable import APIServer

/// Walks the route table, so that a new route is covered without a change here.
@Suite struct RouteTableTests {
  /// The routes that deliberately serve clients without permissions.
  private static let publicRoutes: Set<String> = [
    "GET /healthz", "GET /livez", "GET /readyz", "GET /version", "POST /test/public",
  ]

  private static let extensions: [NonResourceRoute] = [
    NonResourceRoute(.post, "/test/public", isPublic: true) { _ in .init(json: [:]) },
    NonResourceRoute(.get, "/test/public") { _ in .init(json: [:]) },
    NonResourceRoute(.get, "/test/stream", isLongRunning: true) { _ in .init(json: [:]) },
  ]

  /// One verb of a resource or subresource.
  private struct ResourceRoute: CustomStringConvertible {
    var resource: ResourceInfo
    var subresource: String
    var verb: String

    var description: String { "\(verb) \(resource.gvr) \(subresource)" }
    var isRead: Bool { ["get", "list", "watch"].contains(verb) }
    var isForCollection: Bool {
      subresource.isEmpty && ["list", "watch", "create", "deletecollection"].contains(verb)
    }

    var method: HTTPMethod {
      switch verb {
      case "create": .POST
      case "update": .PUT
      case "patch": .PATCH
      case "delete", "deletecollection": .DELETE
      default: .GET
      }
    }

    func path(_ name: String) -> String {
      let collection = SampleObjects.collection(resource)
      if isForCollection { return collection + (verb == "watch" ? "?watch=true" : "") }
      return "\(collection)/\(name)" + (subresource.isEmpty ? "" : "/\(subresource)")
    }

    func target(_ name: String) -> InProcessAPI.Target {
      .init(
        resource.gvr, namespace: resource.namespaced ? "default" : nil,
        name: isForCollection ? "" : name, subresource: subresource)
    }

    /// Sends the request in process; false if the in-process API lacks the verb.
    func send(_ name: String, _ body: JSONValue, to api: InProcessAPI) async throws -> Bool {
      let target = target(name)
      switch verb {
      case "get": _ = try await api.get(target)
      case "list": _ = try await api.list(target, labelSelector: "", fieldSelector: "")
      case "watch":
        try await api.watch(target, after: "x", labelSelector: "", fieldSelector: "") { _ in }
      case "create": _ = try await api.create(body, in: target)
      case "update": _ = try await api.update(target, to: body)
      case "patch": _ = try await api.patch(target, with: .merge(body))
      case "delete": try await api.delete(target, options: DeletionOptions())
      default: return false
      }
      return true
    }
  }

  /// Installs a CRD and returns the routes of all resources.
  private static func resourceRoutes(_ server: TestServer) async throws -> [ResourceRoute] {
    try await server.admin.create(
      "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
      try SampleObjects.crd("widgets", group: "example.com", kind: "Widget"))
    let table = server.api.dispatcher.routes
    try await eventually { table.resources.contains { $0.custom != nil } }
    return table.resources.flatMap { resource in
      ([("", resource.verbs)] + resource.subresources.map { ($0.name, $0.verbs) }).flatMap { part in
        part.1.map { ResourceRoute(resource: resource, subresource: part.0, verb: $0) }
      }
    }
  }

  private static func status(of send: () async throws -> Bool) async -> APIStatus? {
    do {
      return try await send() ? APIStatus(code: 200, reason: "", message: "succeeded") : nil
    } catch {
      return error as? APIStatus ?? .internalError("\(error)")
    }
  }

  @Test func everyRouteRejectsAnUnauthorizedUser() async throws {
    try await TestServer.run(anonymousAuth: true, routes: Self.extensions) { server in
      let component = server.api.inProcess(as: UserInfo(name: "stranger"))
      var served: Set<String> = []
      // After the table come the resource metrics, an aggregated API and the history API.
      let paths =
        server.api.dispatcher.routes.paths.map { $0.pattern.replacing(#/\*+/#, with: "x") }
        + ["/apis/metrics.k8s.io/v1beta1/nodes", "/apis/other.example.com/v1/things"]
        + HistoryEndpoint.allCases.map(\.route).map { resource, subresource, verb in
          AggregatedService.history.path + "/\(resource)"
            + (verb == "get" ? "/1/\(subresource)" : "?watch=\(verb == "watch")")
        }
      for path in paths {
        for method in [HTTPMethod.GET, .POST, .PUT, .PATCH, .DELETE]
        where try await server.nobody.send(method, path).status != 403 {
          served.insert("\(method.rawValue) \(path)")
        }
        let status = await Self.status { try await component.read(path: path) != .null }
        if status?.code != 403 { served.insert("GET \(path)") }
      }
      for route in try await Self.resourceRoutes(server) {
        let response = try await server.nobody.open(route.method, route.path("x"))
        if try await response.head().status != .forbidden { served.insert("\(route)") }
        response.close()
        let status = await Self.status { try await route.send("x", [:], to: component) }
        if let status, status.code != 403 { served.insert("\(route) in process") }
      }
      #expect(served == Self.publicRoutes)
    }
  }

  /// Counts the mutating admission of one user's requests, and rejects them in validating admission.
  private final class Gate: MutatingAdmission, ValidatingAdmission {
    static let user: UserInfo = UserInfo(name: "walker", groups: ["system:masters"])
    static let rejection: APIStatus = APIStatus(code: 418, reason: "Gate", message: "gate")

    let name: String = "Gate"
    let mutations: Atomic<Int> = Atomic(0)

    func mutates(_ target: AdmissionTarget) -> Bool { true }
    func validates(_ target: AdmissionTarget) -> Bool { true }

    func mutate(_ object: inout JSONValue, _ request: AdmissionRequest) {
      if request.user.name == Self.user.name { mutations.add(1, ordering: .relaxed) }
    }

    func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
      if request.user.name == Self.user.name { throw Self.rejection }
    }
  }

  /// Stores an object of the resource and returns its name.
  ///
  /// A resource without a sample gets a bare object, which bypasses validation.
  private static func seed(_ resource: ResourceInfo, _ server: TestServer) async throws -> String {
    if resource.subresource("status") != nil {
      return try await server.admin.create(
        SampleObjects.collection(resource), try SampleObjects.object(resource)
      ).name
    }
    let registry = server.api.registry
    var object: JSONValue = [
      "kind": .string(resource.kind), "apiVersion": .string(resource.storageGVR.apiVersion),
      "metadata": ["name": "bare", "uid": "1", "resourceVersion": "1"],
    ]
    if resource.namespaced { object.set("default", at: "metadata", "namespace") }
    let key = registry.key(resource, namespace: "default", name: "bare")
    _ = try await registry.commit(
      registry.transaction(
        compares: [], mutations: [.put(key: key, value: object.serialized(), revisionOffset: nil)],
        context: RequestContext(user: Gate.user), verb: "create"))
    return "bare"
  }

  private static func body(
    _ route: ResourceRoute, _ endpoint: ResourceEndpoint, _ name: String, _ server: TestServer
  ) async throws -> JSONValue {
    let metadata: JSONValue = ["name": .string(name)]
    switch endpoint {
    case .scale:
      return [
        "kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": metadata,
        "spec": ["replicas": 2],
      ]
    case .binding: return ["metadata": metadata, "target": ["name": "node"]]
    case .object where route.verb == "patch": return ["metadata": ["labels": ["new": "label"]]]
    case .object:
      let path = "\(SampleObjects.collection(route.resource))/\(name)"
      var object = try await server.admin.get(path).json
      if route.verb == "create" || route.resource.custom == nil {
        object.set(nil, at: "metadata", "resourceVersion")
      }
      return object
    default: return ["metadata": metadata]
    }
  }

  /// Every write must reach mutating admission and must then fail: at the gate, or because a bare
  /// object is invalid. Each handler must also get as far as the gate with each of its verbs.
  @Test func everyWritePassesAdmission() async throws {
    let gate = Gate()
    let adjust: (inout APIServerConfiguration) -> Void = { $0.additionalAdmissionPlugins = [gate] }
    try await TestServer.run(adjust: adjust) { server in
      let client = server.client(of: Gate.user.name).with("Impersonate-Group", "system:masters")
      let component = server.api.inProcess(as: Gate.user)
      var names: [GroupVersionResource: String] = [:]
      var failures: [String] = []
      var reachedGate: [String: Bool] = [:]
      for route in try await Self.resourceRoutes(server) {
        let endpoint = try ResourceEndpoint(
          route.target("x").info(verb: route.verb), of: route.resource)
        guard !route.isRead || endpoint == .connect else { continue }
        if names[route.resource.gvr] == nil, route.resource.verbs.contains("get") {
          names[route.resource.gvr] = try await Self.seed(route.resource, server)
        }
        let name = names[route.resource.gvr] ?? "bare"
        for isHTTP in endpoint == .connect ? [true] : [true, false] {
          let body = try await Self.body(route, endpoint, name, server)
          let before = gate.mutations.load(ordering: .relaxed)
          let status = await Self.status {
            guard isHTTP else { return try await route.send(name, body, to: component) }
            let response = try await client.send(
              route.method, route.path(name), route.method == .DELETE ? nil : body,
              contentType: route.verb == "patch"
                ? "application/merge-patch+json" : "application/json")
            throw APIStatus(code: response.status, reason: "", message: response.message)
          }
          guard let status else { continue }
          let via = isHTTP ? "over HTTP" : "in process"
          if gate.mutations.load(ordering: .relaxed) == before || status.code < 400 {
            failures.append("\(route) \(via): \(status.code) \(status.message)")
          }
          let handler = "\(route.verb) \(endpoint) \(via)"
          reachedGate[handler] = reachedGate[handler] == true || status.code == Gate.rejection.code
        }
      }
      #expect(failures == [])
      #expect(reachedGate.filter { !$0.value }.keys.sorted() == [])
    }
  }
}
