import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers
import Testing

@testable import ControllerFixtures
@testable import ControllerManager

@Suite struct OwnedPodsTests {
  private static let replicaSet: JSONValue = [
    "metadata": ["namespace": "n", "name": "rs", "uid": "u", "resourceVersion": "1"]
  ]

  /// Has one ReplicaSet, which is deleted while its third pod is being made.
  private final class Client: ClientStub {
    let made = NIOLockedValueBox(0)
    private let (events, sending) = AsyncStream.makeStream(of: WatchEvent.self)
    private let (deletions, deleted) = AsyncStream.makeStream(of: Void.self)

    func ownerIsGone() { deleted.finish() }

    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    {
      ObjectList(
        items: resource == .pods ? [] : [OwnedPodsTests.replicaSet], resourceVersion: "1")
    }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {
      if resource != .pods { for await event in events { receive([event]) } }
      try await Task.sleep(for: .seconds(3600))
    }

    func create(
      _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue {
      let isThird = made.withLockedValue { made in
        made += 1
        return made == 3
      }
      if isThird {
        var last = OwnedPodsTests.replicaSet
        last.set("2", at: "metadata", "resourceVersion")
        sending.yield(WatchEvent(kind: .deleted, object: last))
        for await _ in deletions {}
      }
      return object
    }
  }

  @Test func anOwnerThatIsGoneGetsNoMorePods() async throws {
    let client = Client()
    let informers = SharedInformers(client: client)
    let members = OwnedPods(
      .replicaSet,
      ControllerContext(
        name: "replicaset", client: client, informers: informers,
        recorder: EventRecorder(client: client, component: "test"),
        options: ControllerManager.Options()))
    members.owners.addHandler { if $0.new == nil { client.ownerIsGone() } }
    let running = Task { await informers.run() }
    try await informers.waitForSync()
    try await members.create(500, for: Self.replicaSet) { number in
      ["metadata": ["namespace": "n", "name": .string("rs-\(number)")]]
    }
    // Batches grow: one, then two.
    #expect(client.made.withLockedValue { $0 } == 3)
    running.cancel()
    await running.value
  }
}
