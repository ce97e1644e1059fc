import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerFixtures
@testable import ControllerManager

@Suite struct EndpointsControllerTests {
  private static func object(_ name: String, labels: JSONValue = [:]) -> JSONValue {
    [
      "metadata": [
        "namespace": "n", "name": .string(name), "uid": .string(name), "resourceVersion": "2",
        "labels": labels,
      ],
      "spec": ["selector": ["app": "web"], "ports": [["port": 80, "protocol": "TCP"]]],
    ]
  }

  /// Has the service `web`, which goes before its Endpoints object is seen. The services that come
  /// after it tell by their own Endpoints how far the only worker is.
  private final class Client: ClientStub {
    private let (services, changeServices) = AsyncStream.makeStream(of: WatchEvent.self)
    private let (endpoints, changeEndpoints) = AsyncStream.makeStream(of: WatchEvent.self)
    private let (deletions, deleted) = AsyncStream.makeStream(of: String.self)

    func firstDeletion() async -> String? { await deletions.first { _ in true } }

    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    {
      ObjectList(
        items: resource == .services ? [EndpointsControllerTests.object("web")] : [],
        resourceVersion: "1")
    }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {
      if resource == .services { for await event in services { receive([event]) } }
      if resource == .endpoints { for await event in endpoints { receive([event]) } }
      try await Task.sleep(for: .seconds(3600))
    }

    func create(
      _ resource: GroupVersionResource, namespace: String?, object made: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue {
      switch made.meta.name {
      case "web":
        changeServices.yield(
          WatchEvent(kind: .added, object: EndpointsControllerTests.object("second")))
      case "second":
        changeServices.yield(
          WatchEvent(kind: .deleted, object: EndpointsControllerTests.object("web")))
        changeServices.yield(
          WatchEvent(kind: .added, object: EndpointsControllerTests.object("third")))
      default:
        let late = EndpointsControllerTests.object(
          "web", labels: made.at("metadata", "labels") ?? [:])
        changeEndpoints.yield(WatchEvent(kind: .added, object: late))
      }
      return made
    }

    func delete(
      _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
    ) async throws { deleted.yield(name) }
  }

  @Test func endpointsThatAreSeenAfterTheirServiceHasGoneGoToo()
    async throws
  {
    let client = Client()
    let informers = SharedInformers(client: client)
    let controller = EndpointsController.make(
      ControllerContext(
        name: "endpoints", client: client, informers: informers,
        recorder: EventRecorder(client: client, component: "test"),
        options: ControllerManager.Options(workers: 1)))
    let following = Task { await informers.run() }
    try await informers.waitForSync()
    let running = Task { await controller() }
    #expect(await client.firstDeletion() == "web")
    running.cancel()
    following.cancel()
    await running.value
    await following.value
  }
}
