import JSONDocument
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// The permissions that the parts of a ResourceClaim's status need.
@Suite struct ClaimStatusAuthorizationTests {
  private static let claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"
  private static let status = claims + "/sample-v1/status"

  private static func allocation(adminAccess: Bool = false) throws -> JSONValue {
    try JSONValue(
      parsing: """
        {"status":{"allocation":{"devices":{"results":[
        {"request":"r","driver":"a.example.com","pool":"p","device":"d","adminAccess":\(adminAccess)},
        {"request":"r","driver":"b.example.com","pool":"p","device":"d"}]},
        "nodeSelector":{"nodeSelectorTerms":[
        {"matchFields":[{"key":"metadata.name","operator":"In","values":["n1"]}]}]}}}}
        """)
  }

  private static func devices(_ drivers: String...) -> JSONValue {
    let entries: [JSONValue] = drivers.map {
      ["driver": .string("\($0).example.com"), "pool": "p", "device": "d"]
    }
    return ["status": ["devices": .array(entries)]]
  }

  private static func withClaim(_ body: (TestServer) async throws -> Void) async throws {
    try await TestServer.run { server in
      let info = try #require(Catalogue.shared.resource(.resourceClaims))
      try await server.admin.create(claims, try SampleObjects.object(info))
      try await body(server)
    }
  }

  @Test func allocationAndReservationNeedTheBindingSubresource() async throws {
    try await Self.withClaim { server in
      try await server.grant("user", ["update", "patch"], on: ["resourceclaims/status"])
      // A grant in the claim's namespace is not enough.
      try await server.grant("user", ["patch"], on: ["resourceclaims/binding"], in: "default")
      let user = server.client(of: "user")
      let required = "requires resource=\"resourceclaims/binding\", verb=\"patch\""
      #expect(try await user.merge(Self.status, try Self.allocation()).message.contains(required))
      #expect(try await server.admin.merge(Self.status, try Self.allocation()).status == 200)
      #expect(try await server.admin.merge(Self.status, Self.devices("a")).status == 200)
      let reservation: JSONValue = [
        "status": ["reservedFor": [["resource": "pods", "name": "p", "uid": "u"]]]
      ]
      #expect(try await user.merge(Self.status, reservation).message.contains(required))
      try await server.grant("user", ["patch"], on: ["resourceclaims/binding"])
      var claim = try await user.merge(Self.status, reservation).json
      #expect(claim.at("status", "reservedFor") == reservation.at("status", "reservedFor"))
      claim.set(nil, at: "status", "reservedFor")
      #expect(try await user.send(.PUT, Self.status, claim).message.contains("verb=\"update\""))
      let freed = try await user.merge(
        Self.status, ["status": ["allocation": .null, "reservedFor": .null]])
      #expect(freed.status == 200, "\(freed.message)")
      #expect(freed.json.at("status", "devices") == nil)
    }
  }

  @Test func deviceStatusNeedsPermissionForTheDriver() async throws {
    try await Self.withClaim { server in
      #expect(try await server.admin.merge(Self.status, try Self.allocation()).status == 200)
      let account = "system:serviceaccount:default:driver"
      try await server.grant(account, ["patch"], on: ["resourceclaims/status"])
      try await server.grant(
        account, ["associated-node:patch"], on: ["resourceclaims/driver"], named: ["a.example.com"])
      func driver(on node: String) -> TestClient {
        server.client(of: account)
          .with("Impersonate-Extra-authentication.kubernetes.io%2Fnode-name", node)
      }
      let required = "requires resource=\"resourceclaims/driver\""
      let (local, remote) = (driver(on: "n1"), driver(on: "n2"))
      #expect(try await remote.merge(Self.status, Self.devices("a")).message.contains(required))
      #expect(try await local.merge(Self.status, Self.devices("a")).status == 200)
      #expect(try await local.merge(Self.status, Self.devices("a", "b")).message.contains(required))
      #expect(try await remote.merge(Self.status, Self.devices()).message.contains(required))
      try await server.grant(
        account, ["arbitrary-node:patch"], on: ["resourceclaims/driver"], named: ["b.example.com"])
      #expect(try await remote.merge(Self.status, Self.devices("a", "b")).status == 200)
    }
  }

  @Test func anAllocationWithAdminAccessNeedsTheNamespaceLabel() async throws {
    try await Self.withClaim { server in
      let allocation = try Self.allocation(adminAccess: true)
      let denied = try await server.admin.merge(Self.status, allocation)
      #expect(denied.message.contains("results[0].adminAccess: Forbidden"))
      let label: JSONValue = [
        "metadata": ["labels": ["resource.kubernetes.io/admin-access": "true"]]
      ]
      #expect(try await server.admin.merge("/api/v1/namespaces/default", label).status == 200)
      #expect(try await server.admin.merge(Self.status, allocation).status == 200)
    }
  }
}
