import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// A server that stops while clients work with it, as in a rolling restart.
@Suite struct ShutdownTests {
  @Test func whatWasAskedForIsAnsweredBeforeAServerGoes() async throws {
    try await TestServer.run { server in
      let store = GatedStore(server.replica)
      let other = try await TestServer.start(keys: server.keys, store: store)
      let client = server.admin.at(other)
      store.close()
      defer { store.open() }
      async let first = client.get(ObjectTests.path)
      async let second = client.sendHTTP2(.GET, ObjectTests.path)
      while store.waiting < 2 { await Task.yield() }
      async let stopped: Void = other.shutdown()
      // Others find no way in any more, and try another server.
      while (try? await client.get("/livez")) != nil { await Task.yield() }
      store.open()
      let answers = try await (first, second)
      #expect(answers.0.status == 200)
      #expect(answers.0.headers.first(name: "connection") == "close")
      #expect(answers.1.status == 200)
      await stopped
    }
  }
}
