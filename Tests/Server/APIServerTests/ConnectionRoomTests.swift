import NIOCore
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// A client that opens connections without end does not keep others out.
@Suite struct ConnectionRoomTests {
  private static func network(_ address: String) throws -> ClientNetwork {
    ClientNetwork(try SocketAddress(ipAddress: address, port: 1))
  }

  @Test func addressesThatAreOneClients() throws {
    for (one, other, isSame) in [
      ("10.0.0.1", "10.0.0.1", true), ("10.0.0.1", "10.0.0.2", false),
      ("::ffff:10.0.0.1", "10.0.0.1", true), ("::ffff:10.0.0.1", "::ffff:10.0.0.2", false),
      ("2001:db8:0:1::1", "2001:db8:0:1:ffff::2", true),
      ("2001:db8:0:1::1", "2001:db8:0:2::1", false), ("::1", "0.0.0.1", false),
    ] {
      #expect(try (Self.network(one) == Self.network(other)) == isSame, "\(one) \(other)")
    }
  }

  /// How many connections each client has, how many are to go, and how many go of each.
  @Test(
    arguments: [
      ([100, 10, 5], 20, [20, 0, 0]), ([100, 90, 5], 30, [20, 10, 0]), ([10, 10], 10, [5, 5]),
      ([1, 1, 1, 1], 2, nil), ([3], 5, [3]), ([], 5, []),
    ] as [([Int], Int, [Int]?)])
  func whoHasMostGivesFirst(counts: [Int], wanted: Int, given: [Int]?) throws {
    let clients = try counts.indices.map { try Self.network("10.0.0.\($0)") }
    var surplus = ConnectionSurplus(
      of: Dictionary(uniqueKeysWithValues: zip(clients, counts)), wanted: wanted)
    let taken = zip(clients, counts).map { client, count in
      (0..<count).count { _ in
        guard surplus.includes(client) else { return false }
        surplus.give(client)
        return true
      }
    }
    #expect(taken.reduce(0, +) == min(wanted, counts.reduce(0, +)))
    if let given { #expect(taken == given) }
  }

  @Test func connectionsThatNobodyUsesMakeRoom() async throws {
    try await TestServer.run {
      $0.limits.maximumConnections = 64
    } body: { server in
      let admin = server.admin
      let watch = try await admin.open(.GET, ObjectTests.path + "?watch=true")
      _ = try await watch.head()
      let session = try await admin.openHTTP2()
      #expect(try await session.send(.GET, "/version").status == 200)
      var idle: [TestStream] = []
      for _ in 0..<100 {
        let stream = try await server.nobody.openRaw()
        stream.send(Array("GET /version HTTP/1.1\r\nHost: a\r\n\r\n".utf8))
        #expect(try await stream.next() != nil)
        idle.append(stream)
      }
      #expect(try await idle[0].next() == nil)
      // Whoever is being answered stays.
      let made = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      #expect(made.status == 201, "\(made.text)")
      #expect(try await watch.event()?.object.name == "a")
      for stream in idle + [watch] { stream.close() }
      session.close()
    }
  }
}
