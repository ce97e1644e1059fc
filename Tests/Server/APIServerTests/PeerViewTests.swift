import JSONDocument
import Keyspace
import KubernetesCore
import NIOHTTP1
import PeerViews
import TestSupport
import Testing

@testable import APIServer

@Suite struct PeerViewTests {
  private static let views: String = "/apis/peers.taffrail.dev/v1"
  private static let pods: String = "/api/v1/namespaces/default/pods"

  private func patch(_ server: TestServer, _ path: String, _ patch: JSONValue) async throws {
    let response = try await server.admin.send(
      .PATCH, path, patch, contentType: "application/merge-patch+json")
    try #require(response.status == 200)
  }

  private func create(_ server: TestServer, _ path: String, _ object: JSONValue) async throws {
    let response = try await server.admin.send(.POST, path, object)
    try #require(response.status == 201)
  }

  private static func node(_ name: String, version: String, features: JSONValue = []) -> JSONValue {
    [
      "apiVersion": "v1", "kind": "Node", "metadata": ["name": .string(name)],
      "status": ["nodeInfo": ["kubeletVersion": .string(version)], "declaredFeatures": features],
    ]
  }

  @Test func aPodWatchReceivesOnlyChangesOfSelectedPeers() async throws {
    try await TestServer.run { server in
      let path = Self.views + "/namespaces/default/pods?labelSelector=app%3Dweb"
      let start = try await server.admin.get(path).json.meta.resourceVersion
      let watchPath = path + "&watch=true&resourceVersion=\(start)"
      let live = try await server.admin.open(.GET, watchPath)
      #expect(try await live.head().status == .ok)
      let container: JSONValue = [
        "name": "c", "image": "i", "env": [["name": "PASSWORD", "value": "hidden"]],
        "ports": [["name": "http", "containerPort": 80], ["containerPort": 81]],
      ]
      for (name, address) in [("db", "10.1.0.1"), ("web", "10.1.0.2")] {
        try await create(
          server, Self.pods,
          [
            "apiVersion": "v1", "kind": "Pod", "spec": ["containers": [container]],
            "metadata": ["name": .string(name), "labels": ["app": .string(name)]],
          ])
        try await patch(
          server, Self.pods + "/\(name)/status", ["status": ["podIP": .string(address)]])
      }
      let items = try await server.admin.get(path).json["items"]?.arrayValue ?? []
      let port: JSONValue = ["name": "http", "containerPort": 80, "protocol": "TCP"]
      #expect(items.map(\.meta.name) == ["web"])
      #expect(items.first?["spec"] == ["containers": [["ports": [port]]]])
      #expect(items.first?["status"] == ["podIP": "10.1.0.2", "podIPs": [["ip": "10.1.0.2"]]])

      try await patch(server, Self.pods + "/web/status", ["status": ["phase": "Running"]])
      try await patch(server, Self.pods + "/web", ["metadata": ["annotations": ["a": "b"]]])
      try await patch(server, Self.pods + "/db", ["metadata": ["labels": ["app": "web"]]])
      try await patch(server, Self.pods + "/web", ["metadata": ["labels": ["tier": "1"]]])
      try await patch(server, Self.pods + "/db", ["metadata": ["labels": ["app": "db"]]])
      try await patch(server, Self.pods + "/web/status", ["status": ["phase": "Failed"]])
      let resumed = try await server.admin.open(.GET, watchPath)
      for watch in [live, resumed] {
        for expected in ["ADDED web", "ADDED db", "MODIFIED web", "DELETED db", "DELETED web"] {
          let event = try #require(try await watch.event())
          #expect("\(event.type) \(event.object.meta.name)" == expected)
        }
        watch.close()
      }
    }
  }

  @Test func aHeartbeatReachesANodeWatchOnlyAsProgress() async throws {
    try await TestServer.run { server in
      try await create(server, "/api/v1/nodes", Self.node("one", version: "v1.36.2"))
      let path = Self.views + "/nodes?watch=true&allowWatchBookmarks=true&bookmarkSeconds=1"
      let watch = try await server.admin.open(.GET, path)
      defer { watch.close() }
      #expect(try await watch.event()?.type == "ADDED")
      #expect(
        try await watch.event()?.object.meta.annotation("k8s.io/initial-events-end") == "true")
      let ready: JSONValue = ["type": "Ready", "status": "True"]
      try await patch(server, "/api/v1/nodes/one/status", ["status": ["conditions": [ready]]])
      let revision = server.replica.current().revision
      var event = try #require(try await watch.event())
      while event.type == "BOOKMARK", Revision(event.object.meta.resourceVersion) ?? 0 < revision {
        event = try #require(try await watch.event())
      }
      #expect(event.type == "BOOKMARK")
      try await patch(server, "/api/v1/nodes/one", ["spec": ["podCIDR": "10.1.0.0/24"]])
      while event.type == "BOOKMARK" { event = try #require(try await watch.event()) }
      #expect(event.type == "MODIFIED" && event.object.at("spec", "podCIDR") == "10.1.0.0/24")
    }
  }

  @Test func aNodeWatchesEndpointSlicesWithoutTheirPods() async throws {
    try await TestServer.run { server in
      let node = server.admin.with("Impersonate-User", "system:node:one")
        .with("Impersonate-Group", "system:nodes")
      let watch = try await node.open(.GET, Self.views + "/endpointslices?watch=true")
      defer { watch.close() }
      #expect(try await watch.head().status == .ok)
      let kept: JSONValue = [
        "addresses": ["10.1.0.2"], "conditions": ["ready": false], "hostname": "h",
        "nodeName": "one", "zone": "z", "hints": ["forZones": [["name": "z"]]],
      ]
      var endpoint = kept
      endpoint["targetRef"] = ["kind": "Pod", "name": "web"]
      try await create(
        server, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices",
        [
          "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
          "metadata": ["name": "web"], "addressType": "IPv4", "endpoints": [endpoint],
        ])
      var event = try #require(try await watch.event())
      while event.object.meta.name != "web" { event = try #require(try await watch.event()) }
      #expect(event.object["endpoints"] == [kept] && event.object.meta.namespace == "default")
    }
  }

  @Test func viewsAreHiddenAndRejectWhatTheyLack() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      #expect(try await !admin.get("/apis").json.text.contains(PeerView.group))
      #expect(try await admin.send(.POST, Self.views + "/nodes", [:]).status == 405)
      for (path, status) in [
        ("/nodes/one", 404), ("/secrets", 404), ("/namespaces/default/nodes", 404),
        ("/pods?fieldSelector=a%3Db", 400), ("/pods?labelSelector=%3D%3D", 400),
        ("/pods?resourceVersion=x", 400), ("/endpointslices?labelSelector=a", 400),
      ] {
        #expect(try await admin.get(Self.views + path).status == status, "\(path)")
      }
      let watch = try await admin.open(.GET, Self.views + "/pods?watch=true&resourceVersion=1")
      defer { watch.close() }
      #expect(try await watch.event()?.object["code"] == 410)
    }
  }

  @Test func theHistoryIsBounded() {
    var cache = PeerCache(.namespaces, state: FrozenStore.empty.current(), retainedChanges: 2)
    for revision: Revision in 1...5 {
      let object: JSONValue = ["metadata": ["name": "n", "labels": ["r": .string("\(revision)")]]]
      _ = cache.apply(
        Event(
          revision: revision, kind: .put, key: Key("namespaces//n"), value: object.serialized(),
          previous: nil, provenance: Provenance(user: "u", verb: "update"), timeMilliseconds: 0,
          requestID: 0))
    }
    #expect(cache.changes(after: 1) == nil)
    #expect(cache.changes(after: 2)?.map(\.revision) == [3, 4, 5])
    #expect(cache.changes(after: 9)?.isEmpty == true)
  }

  @Test func onlyAnOlderKubeletThatEnforcesPoliciesDelaysTheRevocation() {
    func revokes(_ nodes: JSONValue..., enforces: Bool = true) -> Bool {
      let entries = nodes.map {
        Entry(
          key: Key("nodes//\($0.meta.name)"), value: $0.serialized(), createRevision: 1,
          modRevision: 1)
      }
      return LegacyPodAccess.shouldRevoke(
        in: FrozenStore(entries: entries, revision: 1).current(), enforcesPolicies: enforces)
    }
    let upgraded = Self.node("a", version: "v1.36.2+taffrail", features: ["TaffrailPeerViews"])
    let older = Self.node("b", version: "v1.36.2+taffrail")
    var hollow = older
    hollow.set("true", at: "metadata", "labels", "taffrail.dev/hollow")
    #expect(!revokes() && !revokes(Self.node("c", version: "")) && !revokes(upgraded, older))
    #expect(revokes(upgraded, hollow, Self.node("c", version: ""), Self.node("d", version: "v1")))
    #expect(revokes(older, enforces: false))
  }

  @Test func aNodeCannotRegainThePermissionToListAllPods() async throws {
    try await TestServer.run { server in
      func answers(_ name: String) async throws -> [Int] {
        let node = server.admin.with("Impersonate-User", "system:node:\(name)")
          .with("Impersonate-Group", "system:nodes")
        var answers: [Int] = []
        for path in ["/api/v1/pods", "/api/v1/namespaces", Self.views + "/pods"] {
          answers.append(try await node.get(path).status)
        }
        return answers
      }
      let older = Self.node("old", version: "v1.36.2+taffrail")
      try await create(server, "/api/v1/nodes", older)
      // A cluster of an earlier release has no marker.
      _ = try await server.replica.commit(
        Transaction(
          mutations: [.delete(key: LegacyPodAccess.revocationKey)],
          provenance: Provenance(user: "test", verb: "delete"), timeMilliseconds: 0))
      try await create(server, "/api/v1/nodes", Self.node("upstream", version: "v1.36.2"))
      #expect(try await answers("old") == [403, 403, 403])
      try await create(
        server, "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies",
        [
          "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": ["name": "p"],
          "spec": ["podSelector": [:]],
        ])
      #expect(try await answers("old") == [200, 200, 200])
      #expect(try await answers("upstream") == [403, 403, 200])

      let status = "/api/v1/nodes/old/status"
      try await patch(server, status, ["status": ["declaredFeatures": ["TaffrailPeerViews"]]])
      #expect(try await answers("old") == [403, 403, 200])
      // Every server checks at its start, and then every ten seconds.
      let second = try await TestServer.start(keys: server.keys, store: server.replica)
      let marker = try? await poll("the revocation") {
        server.replica.current().get(Key("allocations/peerviews"))
      }
      await second.shutdown()
      #expect(marker?.value == Array("required".utf8))
      try await patch(server, status, ["status": ["declaredFeatures": []]])
      #expect(try await answers("old") == [403, 403, 200])
      _ = try await server.admin.send(.DELETE, "/api/v1/nodes/old")
      try await create(server, "/api/v1/nodes", older)
      #expect(try await answers("old") == [403, 403, 200])
    }
  }
}
