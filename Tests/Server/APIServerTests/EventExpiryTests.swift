import JSONDocument
import Keyspace
import NIOHTTP1
import TestSupport
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct EventExpiryTests {
  private static func write(_ name: String, _ seconds: Int64) -> ExpiringEvents.Write {
    .init(key: Key("events/a/\(name)"), revision: 1, seconds: seconds)
  }

  @Test func theOldestAreDueFirst() {
    var events = ExpiringEvents([Self.write("b", 20), Self.write("a", 10)])
    events.add(Self.write("c", 30))
    #expect(events.due(at: 9, limit: 10) == [])
    #expect(events.due(at: 20, limit: 10).map(\.seconds) == [10, 20])
    #expect(events.due(at: 99, limit: 1).map(\.seconds) == [10])
    events.removeFirst(2)
    events.removeFirst(0)
    #expect(events.due(at: 99, limit: 10).map(\.seconds) == [30])
    events.removeFirst(1)
    #expect(events.due(at: 99, limit: 10) == [])
  }

  @Test func onlyTheLastWritesOfStoredEventsAreKept() async throws {
    try await TestServer.run { server in
      let path = "/api/v1/namespaces/default/events"
      let expiry = EventExpiry(registry: server.api.registry, seconds: 3_600)
      let follower = expiry.follow()
      for name in ["a", "b", "b"] {
        _ = try await server.admin.send(.DELETE, "\(path)/\(name)")
        let event: JSONValue = [
          "metadata": ["name": .string(name)], "involvedObject": ["namespace": "default"],
        ]
        #expect(try await server.admin.send(.POST, path, event).status == 201)
      }
      _ = try await server.admin.send(.DELETE, path + "/a")
      try await eventually { follower.withState { $0.events.pending.count } == 3 }
      let last = follower.withState { $0.events.pending.suffix(1) }
      expiry.dropSuperseded(follower)
      #expect(follower.withState { $0.events.pending } == last)
    }
  }

  @Test func aReplacementKeepsLaterWrites() {
    var events = ExpiringEvents((1...5).map { Self.write("a", $0) })
    events.removeFirst(1)
    events.replaceFirst(3, with: [Self.write("a", 3)])
    #expect(events.pending.map(\.seconds) == [3, 5])
  }

  @Test func anObjectSaysWhenItWasWritten() {
    var event: JSONValue = ["metadata": ["creationTimestamp": "1970-01-01T00:00:10Z"]]
    #expect(ExpiringEvents.lastWrite(of: event) == 10)
    event.set([["time": "1970-01-01T00:00:30Z"], [:]], at: "metadata", "managedFields")
    #expect(ExpiringEvents.lastWrite(of: event) == 30)
    #expect(ExpiringEvents.lastWrite(of: [:]) == nil)
  }

  @Test func eventsGoAndNothingElse() async throws {
    try await TestServer.run(
      adjust: { $0.eventSeconds = 1 },
      body: { server in
        let core = "/api/v1/namespaces/default/"
        let watch = try await server.admin.open(.GET, core + "events?watch=true")
        let map = try await server.admin.send(
          .POST, ObjectTests.path, ObjectTests.configMap("a"))
        #expect(map.status == 201)
        let event: JSONValue = [
          "apiVersion": "v1", "kind": "Event", "metadata": ["name": "a"],
          "involvedObject": ["kind": "ConfigMap", "name": "a", "namespace": "default"],
        ]
        #expect(try await server.admin.send(.POST, core + "events", event).status == 201)
        #expect(try await watch.event()?.type == "ADDED")
        #expect(try await watch.event()?.type == "DELETED")
        watch.close()
        #expect(try await server.admin.get(core + "events/a").status == 404)
        #expect(try await server.admin.get(ObjectTests.path + "/a").status == 200)
      })
  }
}
