import JSONDocument
import KubernetesCore
import Synchronization
import Testing

@testable import ClusterReader

struct ClusterReaderTests {
  private static func object(_ name: String, namespace: String = "shop", _ members: JSONValue = [:])
    -> JSONValue
  {
    var object = members
    object["metadata"] = ["name": .string(name), "resourceVersion": "7"]
    if !namespace.isEmpty { object.meta.namespace = namespace }
    return object
  }

  private static func maps(_ count: Int) -> FakeCluster.Resource {
    .init(
      apiVersion: "v1", name: "configmaps", kind: "ConfigMap",
      items: (0..<count).map { object("m\($0)") })
  }

  private static func widgets(_ version: String) -> FakeCluster.Resource {
    .init(
      apiVersion: "example.com/\(version)", name: "widgets", kind: "Widget", items: [object("a")])
  }

  /// The storage version is v1.
  private static func definition(serving served: [String], hasWebhook: Bool = false)
    -> FakeCluster.Resource
  {
    let names: JSONValue = ["plural": "widgets", "kind": "Widget"]
    let versions = ["v1", "v2"].map { name -> JSONValue in
      [
        "name": .string(name), "served": .bool(served.contains(name)),
        "storage": .bool(name == "v1"),
      ]
    }
    let webhook: JSONValue = [
      "strategy": "Webhook", "webhook": ["clientConfig": ["url": "https://127.0.0.1:1"]],
    ]
    let definition: JSONValue = [
      "spec": [
        "group": "example.com", "names": names, "scope": "Namespaced", "versions": .array(versions),
        "conversion": hasWebhook ? webhook : ["strategy": "None"],
      ],
      "status": [
        "acceptedNames": names, "conditions": [["type": "Established", "status": "True"]],
      ],
    ]
    return .init(
      apiVersion: "apiextensions.k8s.io/v1", name: "customresourcedefinitions",
      kind: "CustomResourceDefinition",
      items: [object("widgets.example.com", namespace: "", definition)])
  }

  private func read(
    _ cluster: FakeCluster, progress: @escaping ClusterReader.Progress = { _, _ in }
  )
    async throws -> ListedCluster
  {
    var reader = ClusterReader(client: cluster, scope: "shop")
    reader.retryDelay = .zero
    return try await reader.read(progress: progress)
  }

  @Test func listsArePagedAtOneRevisionAndStoredAsTheServerStoresThem() async throws {
    let cluster = FakeCluster([Self.maps(1_001)])
    let listed = try await read(cluster)
    let entries = try #require(listed[.configMaps]?.entries)
    #expect(entries.count == 1_001 && listed.isSnapshot && listed.revision == 100)
    #expect(cluster.requests.count { $0.contains("configmaps?limit=500") } == 3)
    #expect(entries[0].key.description == "configmaps/shop/m0" && entries[0].modRevision == 7)
    #expect(entries[0].value.starts(with: #"{"kind":"ConfigMap","apiVersion":"v1","#.utf8))
  }

  @Test(
    arguments: ["configmaps?limit=500&resourceVersion", "configmaps?limit=500&continue"],
    [410, 503])
  func anInterruptedListStartsAgainWithoutDuplicates(request: String, code: Int) async throws {
    let count = Mutex(0)
    let listed = try await read(
      FakeCluster([Self.maps(600)]) { $0.contains(request) && $1 == 0 ? code : nil }
    ) { _, objects in count.withLock { $0 = objects } }
    #expect(listed[.configMaps]?.entries.count == 600 && count.withLock { $0 } == 600)
  }

  @Test(arguments: [(401, "check the credentials"), (500, "try again"), (503, "try again")])
  func aBuiltInResourceThatKeepsFailingIsAnError(code: Int, advice: String) async {
    let error = await #expect(throws: ClusterReadError.self) {
      try await read(
        FakeCluster([Self.maps(1)]) { path, _ in path.contains("configmaps") ? code : nil })
    }
    #expect(error?.description.contains("configmaps") == true)
    #expect(error?.description.contains(advice) == true)
  }

  @Test(arguments: [(403, Omission.Cause.forbidden), (500, .unavailable("status 500"))])
  func aCustomResourceThatFailsIsAnOmission(code: Int, cause: Omission.Cause) async throws {
    let listed = try await read(
      FakeCluster([Self.definition(serving: ["v1"]), Self.widgets("v1")]) { path, _ in
        path.contains("/widgets?") ? code : nil
      })
    #expect(listed.omissions == [Omission(resource: "widgets.example.com", cause: cause)])
  }

  @Test(arguments: [
    (["v1", "v2"], true, "v1", "v1"), (["v2"], false, "v2", "v1"), (["v2"], true, "v2", "v2"),
  ])
  func customObjectsAreReadInTheStorageVersionIfItIsServed(
    served: [String], hasWebhook: Bool, read version: String, stored: String
  ) async throws {
    let cluster = FakeCluster(
      [Self.definition(serving: served, hasWebhook: hasWebhook)]
        + served.reversed().map(Self.widgets))
    let objects = try await read(cluster).lists.first { $0.kind == "Widget" }?.objects
    #expect(objects?.map { $0["apiVersion"] } == [.string("example.com/\(stored)")])
    #expect(
      cluster.requests.filter { $0.contains("widgets") }.allSatisfy { $0.contains("/\(version)/") })
  }

  @Test func aTenantGetsItsNamespaceAndOutlinesOfTheCRDs() async throws {
    let cluster = FakeCluster([Self.definition(serving: ["v1"]), Self.widgets("v1"), Self.maps(1)])
    {
      path, _ in path.contains("?") && !path.contains("/namespaces/shop/") ? 403 : nil
    }
    let listed = try await read(cluster)
    #expect(listed.namespace == "shop")
    #expect(
      listed.entries.map(\.key.description) == ["configmaps/shop/m0", "widgets.example.com/shop/a"])
    #expect(
      listed.outlines.map(\.key.description).map { $0.hasSuffix("/widgets.example.com") } == [true])
    #expect(listed.omissions.map(\.cause) == [.forbidden, .forbidden])
  }

  @Test(arguments: [(true, 404, 0), (true, nil, 0), (false, 404, 1)] as [(Bool, Int?, Int)])
  func aGroupThatVanishesDuringDiscoveryIsNoOmission(vanishes: Bool, code: Int?, omissions: Int)
    async throws
  {
    var widgets = Self.widgets("v1")
    widgets.vanishes = vanishes
    let listed = try await read(
      FakeCluster([widgets]) { path, _ in path == "/apis/example.com/v1" ? code : nil })
    #expect(listed.omissions.count == omissions)
    #expect(!listed.served.contains { $0.group == "example.com" })
  }

  @Test func anAggregatedAPIGetsNoRequest() async throws {
    let spec: JSONValue = [
      "spec": ["group": "example.com", "version": "v1", "service": ["name": "s"]]
    ]
    let cluster = FakeCluster([
      Self.widgets("v1"),
      .init(
        apiVersion: "apiregistration.k8s.io/v1", name: "apiservices", kind: "APIService",
        items: [Self.object("v1.example.com", namespace: "", spec)]),
    ])
    #expect(
      try await read(cluster).omissions
        == [Omission(resource: "example.com/v1", cause: .aggregated(isAvailable: false))])
    #expect(!cluster.requests.contains { $0.contains("example.com") })
  }

  @Test func anotherMinorVersionIsDecodedAsAnUpgradedServerWould() async throws {
    let template: JSONValue = [
      "metadata": ["creationTimestamp": .null],
      "spec": ["containers": [["name": "a", "image": "a:1", "future": true]]],
    ]
    let ranges: [JSONValue] = [["spec": ["cidrs": ["10.43.0.0/16"]]], ["spec": ["ipv4": "a"]]]
    let listed = try await read(
      FakeCluster(
        minor: 32,
        [
          .init(
            apiVersion: "apps/v1", name: "deployments", kind: "Deployment",
            items: [Self.object("web", ["spec": ["template": template]])]),
          .init(
            apiVersion: "networking.k8s.io/v1beta1", name: "servicecidrs", kind: "ServiceCIDR",
            items: zip(["a", "b"], ranges).map { Self.object($0, namespace: "", $1) }),
          .init(
            apiVersion: "coordination.k8s.io/v1beta1", name: "leasecandidates",
            kind: "LeaseCandidate", items: [Self.object("a")]),
        ]))
    let deployments = try #require(listed[.deployments])
    let stored = AppsV1.Deployment(deployments.objects[0]).spec.template
    #expect(stored.spec.dnsPolicy == "ClusterFirst" && !stored.json.text.contains("creationTime"))
    #expect(deployments.droppedFields == ["spec.template.spec.containers[].future": 1])
    #expect(
      listed.lists.first { $0.kind == "ServiceCIDR" }?.objects.map { $0["apiVersion"] }
        == ["networking.k8s.io/v1"])
    #expect(
      listed.omissions.map(\.cause) == [
        .unsupported(version: "coordination.k8s.io/v1beta1", count: 1),
        .unsupported(version: "networking.k8s.io/v1beta1", count: 1),
      ])
  }

  @Test(
    arguments: [
      (#"{"major":"1","minor":"31+","gitVersion":"v1.31.2-eks-7f9249a"}"#, 31),
      (#"{"major":"","minor":"","gitVersion":"v1.34.3"}"#, 34),
      (#"{"major":"1","minor":"34","emulationMinor":"33","gitVersion":"v1.34.0"}"#, 33),
      (#"{"version":"1.2"}"#, nil),
    ] as [(String, Int?)])
  func theMinorVersionIsRead(document: String, minor: Int?) throws {
    #expect(ServerVersion(try JSONValue(parsing: document))?.minor == minor)
  }
}
