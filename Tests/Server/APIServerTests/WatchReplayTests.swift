import JSONDocument
import Keyspace
import KubernetesCore
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import EventStore

/// Watches that start before the event window.
@Suite struct WatchReplayTests {
  private static let pods: String = "/api/v1/namespaces/default/pods"

  @Test func onlyAWatchThatCostsLittleOrInProportionIsReplayed() async throws {
    try await TestServer.run { server in
      let start = server.replica.current().revision
      for name in ["ab", "a"] {
        _ = try await server.admin.create(
          Self.pods,
          [
            "metadata": ["name": .string(name), "labels": ["app": .string(name)]],
            "spec": ["nodeName": "n", "containers": [["name": "c", "image": "i"]]],
          ])
      }
      let large = JSONValue.string(String(repeating: "x", count: 1_000_000))
      while server.replica.hub.oldestWindowRevision <= start + 2 {
        _ = try await server.admin.create(
          "/api/v1/namespaces/default/configmaps",
          ["metadata": ["generateName": "filler-"], "data": ["a": large]])
      }
      /// The name in the first event, or the code of an error.
      func first(_ query: String) async throws -> JSONValue? {
        let watch = try await server.admin.open(
          .GET, "\(Self.pods)?watch=1&resourceVersion=\(start)&\(query)")
        defer { watch.close() }
        let object = try await watch.event()?.object
        return object?["code"] ?? object?.at("metadata", "name")
      }
      #expect(try await first("") == "ab")
      #expect(try await first("fieldSelector=metadata.name%3Da") == "a")
      #expect(try await first("labelSelector=app%3Da") == "a")
      #expect(try await first("fieldSelector=spec.nodeName%3Dn") == 410)
    }
  }

  @Test func aWatchByNameSeesAClusterScopedObject() async throws {
    try await TestServer.run { server in
      let start = server.replica.current().revision
      for name in ["ab", "a"] {
        _ = try await server.admin.create(
          "/api/v1/namespaces", ["metadata": ["name": .string(name)]])
      }
      let watch = try await server.admin.open(
        .GET, "/api/v1/namespaces?watch=1&resourceVersion=\(start)&fieldSelector=metadata.name%3Da")
      defer { watch.close() }
      #expect(try await watch.event()?.object.at("metadata", "name") == "a")
    }
  }

  @Test func theServiceAccountsOfANamespaceShareTheirTurns() {
    let owners = ["system:serviceaccount:a:x", "system:serviceaccount:a:y", "a", "b"].map {
      ReplayPolicy(reader: UserInfo(name: $0)).owner
    }
    #expect(owners[0] == owners[1] && Set(owners).count == 3)
  }
}
