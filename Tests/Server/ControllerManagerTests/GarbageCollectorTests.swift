import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers
import Testing

@testable import ControllerFixtures
@testable import ControllerManager

@Suite struct GarbageCollectorTests {
  private static func pod(version: String, owners: [String]) -> JSONValue {
    [
      "metadata": [
        "namespace": "n", "name": "pod", "uid": "pod", "resourceVersion": .string(version),
        "ownerReferences": .array(
          owners.map {
            [
              "apiVersion": "v1", "kind": "ReplicationController", "name": .string($0),
              "uid": .string($0),
            ]
          }),
      ]
    ]
  }

  /// Has a pod whose owner is gone, and which has got another one that no watch has told of yet.
  private final class Client: ClientStub {
    let isDeleted = NIOLockedValueBox(false)
    let (patches, patched) = AsyncStream.makeStream(of: JSONValue.self)
    private let (events, sending) = AsyncStream.makeStream(of: WatchEvent.self)
    private let current = GarbageCollectorTests.pod(version: "2", owners: ["gone", "there"])

    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    {
      ObjectList(
        items: resource == .pods ? [GarbageCollectorTests.pod(version: "1", owners: ["gone"])] : [],
        resourceVersion: "1")
    }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {
      if resource == .pods { for await event in events { receive([event]) } }
      try await Task.sleep(for: .seconds(3600))
    }

    func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
      -> JSONValue
    {
      if resource == .pods { return current }
      guard name == "there" else { throw APIStatus.notFound(resource, name: name) }
      return ["metadata": ["namespace": "n", "name": "there", "uid": "there"]]
    }

    func create(
      _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue { object }

    func delete(
      _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
    ) async throws {
      guard options.preconditionResourceVersion == "1" else {
        isDeleted.withLockedValue { $0 = true }
        patched.finish()
        return
      }
      sending.yield(WatchEvent(kind: .modified, object: current))
      throw APIStatus(code: 409, reason: "Conflict", message: "the version is 2")
    }

    func patch(
      _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
      type: PatchType, subresource: String?
    ) async throws -> JSONValue {
      patched.yield(patch)
      return patch
    }
  }

  @Test func whoHasGotAnotherOwnerStays() async throws {
    let client = Client()
    let informers = SharedInformers(client: client)
    let collect = GarbageCollector.make(
      ControllerContext(
        name: "garbagecollector", client: client, informers: informers,
        recorder: EventRecorder(client: client, component: "test"),
        options: ControllerManager.Options()))
    let following = Task { await informers.run() }
    defer { following.cancel() }
    let running = Task { await collect() }
    var patches = client.patches.makeAsyncIterator()
    let owners = await patches.next()?.at("metadata", "ownerReferences")?.arrayValue
    #expect(owners?.map { $0["uid"] } == ["there"])
    #expect(!client.isDeleted.withLockedValue { $0 })
    running.cancel()
    await running.value
  }
}
