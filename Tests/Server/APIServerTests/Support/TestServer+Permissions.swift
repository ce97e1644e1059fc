import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

extension TestServer {
  /// Returns a client that impersonates `user`.
  func client(of user: String) -> TestClient { admin.with("Impersonate-User", user) }

  /// Grants `user` verbs on resources of all API groups, in one namespace or cluster-wide.
  func grant(
    _ user: String, _ verbs: [String], on resources: [String], named names: [String] = [],
    in namespace: String? = nil
  ) async throws {
    func list(_ values: [String]) -> JSONValue { .array(values.map { .string($0) }) }
    let prefix =
      "/apis/rbac.authorization.k8s.io/v1/" + (namespace.map { "namespaces/\($0)/" } ?? "cluster")
    let rule: JSONValue = [
      "verbs": list(verbs), "apiGroups": ["*"], "resources": list(resources),
      "resourceNames": list(names),
    ]
    let role = try await admin.create(
      prefix + "roles", ["metadata": ["generateName": "grant-"], "rules": [rule]])
    let reference: JSONValue = ["kind": role["kind"] ?? "", "name": .string(role.name)]
    let subject: JSONValue = ["kind": "User", "name": .string(user)]
    try await admin.create(
      prefix + "rolebindings",
      ["metadata": ["name": .string(role.name)], "roleRef": reference, "subjects": [subject]])
  }
}

extension TestClient {
  /// Creates an object that a test depends on.
  @discardableResult
  func create(_ collection: String, _ object: JSONValue) async throws -> JSONValue {
    let response = try await send(.POST, collection, object)
    try #require(response.status == 201, "\(collection): \(response.message)")
    return response.json
  }

  /// Sends a JSON merge patch.
  func merge(_ path: String, _ patch: JSONValue) async throws -> TestResponse {
    try await send(.PATCH, path, patch, contentType: "application/merge-patch+json")
  }

  /// Sends a forced server-side apply.
  func apply(_ path: String, _ object: JSONValue) async throws -> TestResponse {
    let query = (path.contains("?") ? "&" : "?") + "fieldManager=test&force=true"
    return try await send(.PATCH, path + query, object, contentType: "application/apply-patch+yaml")
  }
}
