import JSONDocument
import Keyspace
import NIOHTTP1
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
