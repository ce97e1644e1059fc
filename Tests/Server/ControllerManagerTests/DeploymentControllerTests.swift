import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerFixtures
@testable import ControllerManager

@Suite struct DeploymentControllerTests {
  /// A new template, and nothing else changes: its old ReplicaSets are to have no pods.
  private static let deployment: JSONValue = [
    "metadata": ["namespace": "n", "name": "web", "uid": "d", "resourceVersion": "1"],
    "spec": [
      "replicas": 1, "strategy": ["type": "Recreate"],
      "selector": ["matchLabels": ["app": "web"]], "template": template("new"),
    ],
  ]

  private static func template(_ image: String) -> JSONValue {
    [
      "metadata": ["labels": ["app": "web"]],
      "spec": ["containers": [["name": "c", "image": .string(image)]]],
    ]
  }

  private static func replicaSet(_ name: String, app: String = "web", version: String = "1")
    -> JSONValue
  {
    [
      "metadata": [
        "namespace": "n", "name": .string(name), "uid": .string(name),
        "resourceVersion": .string(version), "labels": ["app": .string(app)],
        "ownerReferences": [
          [
            "apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "d",
            "controller": true,
          ]
        ],
      ],
      "spec": ["replicas": 1, "template": template(name)],
    ]
  }

  /// Shows another version of the ReplicaSet `b` before it answers the first patch.
  private final class Client: ClientStub {
    private let replicaSets: [JSONValue]
    private let (events, sending) = AsyncStream.makeStream(of: WatchEvent.self)
    private let (views, seen) = AsyncStream.makeStream(of: Void.self)
    private let (patches, patched) = AsyncStream.makeStream(of: (String, JSONValue).self)

    init(_ replicaSets: [JSONValue]) { self.replicaSets = replicaSets }

    func newVersionIsSeen() { seen.finish() }

    func firstPatches(_ count: Int) async -> [(String, JSONValue)] {
      var found: [(String, JSONValue)] = []
      for await patch in patches {
        found.append(patch)
        if found.count == count { break }
      }
      return found
    }

    func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
      -> JSONValue
    { DeploymentControllerTests.deployment }

    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    {
      let items: [JSONValue] =
        switch resource {
        case .deployments: [DeploymentControllerTests.deployment]
        case .replicaSets: replicaSets
        default: []
        }
      return ObjectList(items: items, resourceVersion: "1")
    }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {
      if resource == .replicaSets { for await event in events { receive([event]) } }
      try await Task.sleep(for: .seconds(3600))
    }

    func create(
      _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue { object }

    func patch(
      _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
      type: PatchType, subresource: String?
    ) async throws -> JSONValue {
      patched.yield((name, patch))
      sending.yield(
        WatchEvent(
          kind: .modified, object: DeploymentControllerTests.replicaSet("b", version: "5")))
      for await _ in views {}
      return patch
    }
  }

  private static func patches(_ count: Int, of replicaSets: [JSONValue]) async throws -> [(
    String, JSONValue
  )] {
    let client = Client(replicaSets)
    let informers = SharedInformers(client: client)
    informers.informer(.replicaSets).addHandler { delta in
      if delta.new?.meta.resourceVersion == "5" { client.newVersionIsSeen() }
    }
    let controller = DeploymentController.make(
      ControllerContext(
        name: "deployment", client: client, informers: informers,
        recorder: EventRecorder(client: client, component: "test"),
        options: ControllerManager.Options(workers: 1)))
    let following = Task { await informers.run() }
    try await informers.waitForSync()
    let running = Task { await controller() }
    let found = await client.firstPatches(count)
    running.cancel()
    following.cancel()
    await running.value
    await following.value
    return found
  }

  /// What was seen since the plan was made is not what the plan was made from.
  @Test func aPlanIsCarriedOutOnWhatItWasMadeFrom() async throws {
    // What is in another namespace is not the Deployment's, whatever it says.
    var foreign = Self.replicaSet("a")
    foreign.set("other", at: "metadata", "namespace")
    foreign.set("foreign", at: "metadata", "uid")
    let patches = try await Self.patches(
      2, of: [Self.replicaSet("a"), foreign, Self.replicaSet("b")])
    #expect(patches.map(\.0) == ["a", "b"])
    #expect(patches.map { $0.1.at("spec", "replicas") } == [0, 0])
    #expect(patches.map { $0.1.meta.resourceVersion } == ["1", "1"])
  }

  @Test func whatIsNotSelectedAnyMoreIsLetGo() async throws {
    let patch = try #require(
      try await Self.patches(1, of: [Self.replicaSet("b", app: "other")]).first)
    #expect(patch.0 == "b")
    #expect(
      patch.1
        == ["metadata": ["uid": "b", "ownerReferences": [["$patch": "delete", "uid": "d"]]]])
  }
}
