import JSONDocument
import KubernetesCore
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct ComponentStatusTests {
  private static let path = "/api/v1/componentstatuses"

  static func lease(renewed: Timestamp) -> JSONValue {
    [
      "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
      "metadata": ["name": "kube-scheduler"],
      "spec": [
        "holderIdentity": "server-1", "leaseDurationSeconds": 15,
        "renewTime": .string(renewed.rfc3339Micro()),
      ],
    ]
  }

  @Test func aPartWorksWhileItsLeaderRenewsItsLease() throws {
    let now = try #require(Timestamp(parsing: "2026-01-31T18:00:20Z"))
    let lease = Self.lease(renewed: now.adding(seconds: -10))
    #expect(ComponentStatuses.problem(of: lease, now: now) == nil)
    #expect(
      ComponentStatuses.problem(of: lease, now: now.adding(seconds: 6))
        == "its leader last renewed the lease at 2026-01-31T18:00:10Z")
    #expect(ComponentStatuses.problem(of: nil, now: now) == "not running on any server")
  }

  @Test func partsAreListedAndReadOneByOne() async throws {
    try await TestServer.run { server in
      let leases = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
      let now = Timestamp(milliseconds: Int64(WallClock.milliseconds()))
      let lease = Self.lease(renewed: now)
      #expect(try await server.admin.send(.POST, leases, lease).status == 201)
      let items = try await server.admin.get(Self.path).json["items"]?.arrayValue ?? []
      #expect(items.map(\.name) == ["controller-manager", "etcd-0", "scheduler"])
      #expect(items.map { $0["conditions"]?[0]?["status"] } == ["False", "True", "True"])
      let scheduler = try await server.admin.get(Self.path + "/scheduler").json
      #expect(scheduler["kind"] == "ComponentStatus")
      #expect(scheduler["conditions"] == items.last?["conditions"])
      let missing = try await server.admin.get(Self.path + "/kubelet")
      #expect(missing.status == 404)
      #expect(missing.message == "componentstatus \"kubelet\" not found")
    }
  }
}
