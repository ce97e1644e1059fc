import Foundation
import JSONDocument
import Testing

@testable import ClusterHarness

/// A Secret with a random value, in `data` and in the last-applied annotation.
struct RandomSecret: Sendable {
  static let collection: String = "/api/v1/namespaces/default/secrets"

  let name: String
  let value: String = UUID().uuidString

  init(_ name: String) { self.name = name }

  var base64: String { Data(value.utf8).base64EncodedString() }

  /// Prefixes of both encodings, short enough to survive truncation in summaries.
  var traces: [String] { [String(value.prefix(13)), String(base64.prefix(16))] }

  /// Creates or replaces the Secret, and returns its revision.
  @discardableResult
  func write(to client: APIClient, replacing: Bool = false) async throws -> String {
    let object: JSONValue = [
      "apiVersion": "v1", "kind": "Secret", "data": ["word": .string(base64)],
      "metadata": [
        "name": .string(name),
        "annotations": ["kubectl.kubernetes.io/last-applied-configuration": .string(value)],
      ],
    ]
    let response = try await client.request(
      replacing ? "PUT" : "POST", Self.collection + (replacing ? "/\(name)" : ""),
      body: object.serialized())
    try #require(response.status == (replacing ? 200 : 201), "\(response)")
    return try #require(response.json.at("metadata", "resourceVersion")?.stringValue)
  }

  func expectServed(by client: APIClient, sourceLocation: SourceLocation = #_sourceLocation)
    async throws
  {
    let response = try await client.get("\(Self.collection)/\(name)")
    #expect(
      response.json.at("data", "word") == .string(base64), "\(response)",
      sourceLocation: sourceLocation)
  }
}

/// Runs `taffrail` to its end.
func runTaffrail(_ arguments: [String], environment: [String: String] = [:]) async throws
  -> ProcessEnd
{
  try await ServerProcess(arguments, environment: environment).ended()
}

extension ServerHome {
  /// Runs a `taffrail` command against this home.
  func run(_ arguments: String...) async throws -> ProcessEnd {
    try await runTaffrail(arguments + ["--config", configuration], environment: environment)
  }

  /// Starts every server, runs `body` with a client of the first, and stops them.
  func whileRunning(_ body: (APIClient) async throws -> Void) async throws {
    let processes = try servers.map { try start($0.id) }
    defer { for process in processes { process.signal(SIGKILL) } }
    for (server, process) in zip(servers, processes) {
      try await process.printed("serving")
      try await client(server.id).untilReady(process)
    }
    try await body(try client(servers[0].id))
    for process in processes { process.signal(SIGTERM) }
    for process in processes { try await process.ended().expect(status: 0) }
  }
}
