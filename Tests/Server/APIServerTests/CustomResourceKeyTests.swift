import EventStore
import JSONDocument
import Keyspace
import KubernetesRules
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// A CRD's storage keys overlap those of no other resource.
@Suite struct CustomResourceKeyTests {
  private static let crds = CustomResourceTests.definitions
  private static let name = "networkpolicies.networking.k8s.io"
  private static let builtIn = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"
  private static let custom = "/apis/networking.k8s.io/v9/namespaces/default/networkpolicies"
  private static let policy: JSONValue = ["metadata": ["name": "p"], "spec": ["podSelector": [:]]]

  private static func crd(version: String = "v9") throws -> JSONValue {
    try SampleObjects.crd(
      "networkpolicies", group: "networking.k8s.io", kind: "Other", version: version)
  }

  private static func object(_ name: String) -> JSONValue {
    [
      "apiVersion": "networking.k8s.io/v9", "kind": "Other",
      "metadata": ["name": .string(name), "namespace": "default"], "value": 1,
    ]
  }

  private static func names(_ path: String, _ server: TestServer) async throws -> [String]? {
    try await server.admin.get(path).json["items"]?.arrayValue?.map(\.name)
  }

  /// Deletes a CRD and waits until it is gone.
  private static func delete(_ name: String, _ server: TestServer) async throws {
    let watch = try await server.admin.open(
      .GET, crds + "?watch=true&fieldSelector=metadata.name%3D\(name)")
    defer { watch.close() }
    #expect(try await watch.event()?.type == "ADDED")
    #expect(try await server.admin.send(.DELETE, "\(crds)/\(name)").status == 200)
    while let event = try await watch.event(), event.type != "DELETED" {}
  }

  /// Writes objects to the store in one transaction, bypassing the API.
  private static func put(_ objects: [(Key, JSONValue)], _ server: TestServer) async throws {
    let mutations: [Mutation] = objects.map { key, object in
      let encoded = ObjectCodec.encode(object)
      return .put(key: key, value: encoded.bytes, revisionOffset: encoded.revisionOffset)
    }
    _ = try await server.api.registry.commit(
      server.api.registry.transaction(
        compares: [], mutations: mutations, context: Bootstrap.context, verb: "create"))
  }

  @Test func noCRDGetsTheKeysOfABuiltInResource() throws {
    let stored = Catalogue.shared.resources.filter { $0.verbs.contains("watch") }
    let prefixes = Set(stored.map { "\($0.storageGVR.resource).\($0.storageGVR.group)" })
    for info in Catalogue.shared.resources {
      let storage = CustomResourceDefinition(
        try SampleObjects.crd(info.resource, group: info.group, kind: "Other")
      ).storageGVR
      guard info.group.contains(".") else { continue }
      #expect(!prefixes.contains("\(storage.resource).\(storage.group)"), "\(info.gvr)")
    }
    let plain = try SampleObjects.crd("widgets", group: "example.com", kind: "Widget")
    #expect(CustomResourceDefinition(plain).storageGVR.resource == "widgets")
  }

  @Test func aCRDNamedAfterABuiltInResourceHasItsOwnObjects() async throws {
    try await TestServer.run { server in
      let policy = try await server.admin.create(Self.builtIn, Self.policy)
      try await CustomResourceTests.define(server.admin, try Self.crd())
      #expect(try await Self.names(Self.custom, server) == [])
      for name in ["p", "q"] { try await server.admin.create(Self.custom, Self.object(name)) }
      #expect(try await server.admin.merge(Self.custom + "/p", ["value": 2]).json["value"] == 2)
      #expect(try await Self.names(Self.builtIn, server) == ["p"])
      try await Self.delete(Self.name, server)
      #expect(try await server.admin.get(Self.builtIn + "/p").json == policy)
      try await CustomResourceTests.define(server.admin, try Self.crd())
      #expect(try await Self.names(Self.custom, server) == [])
    }
  }

  @Test func aCRDDoesNotReplaceABuiltInVersion() async throws {
    try await TestServer.run { server in
      try await server.admin.create(Self.builtIn, Self.policy)
      try await CustomResourceTests.define(server.admin, try Self.crd(version: "v1"))
      let resources = try await server.admin.get("/apis/networking.k8s.io/v1").json["resources"]
      let kinds = resources?.arrayValue?.filter { $0["name"] == "networkpolicies" }.map {
        $0["kind"]?.stringValue
      }
      #expect(kinds == ["NetworkPolicy"])
      try await Self.delete(Self.name, server)
      #expect(try await Self.names(Self.builtIn, server) == ["p"])
    }
  }

  @Test func acceptedNamesDoNotRedirectStorage() async throws {
    try await TestServer.run { server in
      let widgets = "/apis/example.com/v1/namespaces/default/widgets"
      try await CustomResourceTests.define(
        server.admin,
        try SampleObjects.crd("widgets", group: "example.com", kind: "Widget"))
      try await server.admin.create(widgets, CustomResourceTests.widget("w"))
      var other = try SampleObjects.crd("gadgets", group: "example.com", kind: "Gadget")
      try await CustomResourceTests.define(server.admin, other)
      // The state of a CRD that is deleted right after a write to its status.
      other = try await server.admin.get(Self.crds + "/gadgets.example.com").json
      other.set("widgets", at: "status", "acceptedNames", "plural")
      other.set("2020-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
      other.set([.string(DefinitionPlanner.finalizer)], at: "metadata", "finalizers")
      #expect(CustomResourceDefinition(other).servedVersions.isEmpty)
      let watch = try await server.admin.open(
        .GET, Self.crds + "?watch=true&resourceVersion=\(other.resourceVersion)")
      defer { watch.close() }
      try await Self.put([(CustomResources.key(ofDefinition: other.name), other)], server)
      while let event = try await watch.event(), event.type != "DELETED" {}
      #expect(try await Self.names(widgets, server) == ["w"])
    }
  }

  @Test func objectsStoredUnderABuiltInPrefixAreRelocated() async throws {
    try await TestServer.run { server in
      try await server.admin.create(Self.builtIn, Self.policy)
      try await CustomResourceTests.define(server.admin, try Self.crd())
      let crd = try await server.admin.get("\(Self.crds)/\(Self.name)").json
      let watch = try await server.admin.open(.GET, Self.custom + "?watch=true")
      defer { watch.close() }
      var object = Self.object("old")
      object.set("1234", at: "metadata", "uid")
      // The keys that commit 3205779 writes.
      try await Self.put(
        [
          (Key("\(Self.name)/default/old"), object),
          (CustomResources.key(ofDefinition: crd.name), crd),
        ],
        server)
      #expect(try await watch.event()?.object.uid == "1234")
      #expect(try await server.admin.get(Self.custom + "/old").json["value"] == 1)
      #expect(try await Self.names(Self.builtIn, server) == ["p"])
    }
  }
}
